// Package internal embeds the source of the node agent, kluster-node. The agent is compiled when a
// node image is built, so kluster can be distributed as a single binary.
package internal

import (
	"embed"
	"io/fs"
	"path"
	"strings"
)

//go:embed base/encode base/failure base/host base/limit base/splice base/suggest base/tarstream base/tomlkeys base/wait base/xslices
//go:embed spec/agentapi spec/containerdconf spec/cri spec/faultspec spec/history spec/imagestream
//go:embed spec/loadbalancer spec/nodespec spec/pki spec/pullsecret
//go:embed nodeagent
var source embed.FS

// NodeSource returns the source files of kluster-node, keyed by their path in the module.
func NodeSource() map[string][]byte {
	files := map[string][]byte{}
	// Reading embedded files cannot fail.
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
