// Package internal holds the source of the program inside nodes. It is compiled where a
// node image is built, so that kluster is one file wherever it is copied.
package internal

import (
	"embed"
	"io/fs"
	"path"
	"strings"
)

//go:embed cri encode failure fault host imageload limit loadbalancer nodeagent nodespec pieces pki suggest wait
var source embed.FS

// NodeSource are the files that kluster-node is compiled from, by path in the module.
func NodeSource() map[string][]byte {
	files := map[string][]byte{}
	// What is embedded can always be read.
	_ = fs.WalkDir(source, ".", func(name string, d fs.DirEntry, _ error) error {
		switch {
		case d.IsDir() && d.Name() == "testdata":
			return fs.SkipDir
		case !d.IsDir() && !strings.HasSuffix(name, "_test.go"):
			files[path.Join("internal", name)], _ = source.ReadFile(name)
		}
		return nil
	})
	return files
}
