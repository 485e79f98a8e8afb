// Package input reads the user's files that kluster parses in memory. Each kind of file has a limit, so
// that a wrong path or a small file that expands gets a quick refusal. docs/command-line.md lists them.
package input

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/kluster-project/kluster/internal/base/limit"
)

// Kind is a kind of file.
type Kind struct {
	// name completes "the limit for".
	name      string
	mebibytes int64
	encoding  encoding
	// check, if set, refuses text that would take too long or too much memory to parse.
	check func(text []byte, size int64) error
}

// The kinds of file.
var (
	// Config is also a scenario or a list of expectations. Its parser limits aliases itself, to report positions.
	Config = Kind{name: "a configuration", mebibytes: 1, encoding: strictText}
	// Definition describes a product or a CSI driver.
	Definition = Kind{name: "a definition", mebibytes: 1, encoding: strictText, check: checkAliases}
	Kubeconfig = Kind{name: "a kubeconfig", mebibytes: 64, encoding: strictText, check: checkAliases}
	// Manifest is also a file of Helm values.
	Manifest = Kind{name: "a manifest", mebibytes: 128, encoding: strictText, check: checkAliases}
	// ManifestPart is a file in a kustomization or a chart, which may be binary.
	ManifestPart = Kind{name: "a manifest", mebibytes: 128, check: checkAliases}
	Report       = Kind{name: "a report", mebibytes: 1024, encoding: text}
	// Pins and Identity may have comments in any encoding.
	Pins     = Kind{name: "a list of pins", mebibytes: 4, encoding: text}
	Identity = Kind{name: "an identity", mebibytes: 1, encoding: text}
	// Credentials are certificates, keys or registry logins.
	Credentials = Kind{name: "certificates and credentials", mebibytes: 4}

	// A node's component parses these too, so kluster must see the same bytes.
	MountedYAML = Kind{name: "a mounted configuration", mebibytes: 1, check: checkAliases}
	MountedTOML = Kind{name: "a mounted configuration", mebibytes: 1, check: checkTOML}
	// MountedJSON is for dockerd, which accepts a byte order mark.
	MountedJSON = Kind{name: "a mounted configuration", mebibytes: 1, encoding: text}
)

// Read returns the content of r, as UTF-8 unless the kind is binary. With a [*TextError], it returns the
// content too.
func (k Kind) Read(r io.Reader) ([]byte, error) {
	size := k.mebibytes << 20
	data, err := io.ReadAll(io.LimitReader(r, size+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > size {
		return nil, limit.Exceeded("the file is larger than %d MiB, the limit for %s", k.mebibytes, k.name)
	}

	data, err = k.encoding.decode(data)
	if err != nil || k.check == nil {
		return data, err
	}
	if err := k.check(data, size); err != nil {
		return nil, err
	}
	return data, nil
}

// ReadFile is like Read. Its errors name the file.
func (k Kind) ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	data, err := k.Read(file)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return data, err
}

// Check applies the limits to files that a library is about to read. It leaves out missing files, and
// pipes, which can be read only once.
func (k Kind) Check(paths []string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if _, err := k.ReadFile(path); err != nil {
			return err
		}
	}
	return nil
}
