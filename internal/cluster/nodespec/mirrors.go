package nodespec

import (
	"path"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// MirrorsFile returns the file in MirrorsDir that lists the registry mirrors of the given source.
func MirrorsFile(source string, list []Mirror) (File, error) {
	if list == nil {
		list = []Mirror{}
	}
	return File{Path: path.Join(MirrorsDir, source+".json"), Mode: 0o644, Data: append(encode.Indented(list), '\n')}, nil
}
