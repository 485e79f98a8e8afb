package nodespec

import (
	"path"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// MirrorsFile encodes a list of registry mirrors as the file <source>.json in MirrorsDir.
func MirrorsFile(source string, list []Mirror) (File, error) {
	if list == nil {
		list = []Mirror{}
	}
	return File{Path: path.Join(MirrorsDir, source+".json"), Mode: 0o644, Data: append(encode.Indented(list), '\n')}, nil
}
