package upstream

import (
	"bytes"
	"fmt"
	"slices"
)

// stamp rewrites the Kubernetes version that the linker wrote into binaries. Old and New have the
// same length, so the binaries need no relinking. The zero value changes nothing.
type stamp struct{ Old, New string }

// unlisted picks a patch release that is not in versions, preferably the one after versions[0]. The
// returned stamp replaces versions[0] with that release.
func unlisted(versions []string) (stamp, error) {
	old := versions[0]
	prefix, last := old[:len(old)-1], int(old[len(old)-1]-'0')
	for i := range 10 {
		if version := fmt.Sprint(prefix, (last+i)%10); !slices.Contains(versions, version) {
			return stamp{old, version}, nil
		}
	}
	return stamp{}, fmt.Errorf("no unused patch version near %s: all are in the version table", old)
}

func (s stamp) apply(data []byte) []byte {
	if s == (stamp{}) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(s.Old), []byte(s.New))
}
