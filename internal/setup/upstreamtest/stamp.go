package upstreamtest

import (
	"bytes"
	"fmt"
	"slices"
)

// stamp rewrites the Kubernetes version that the linker wrote into binaries. Old and New have the
// same length, so the binaries need no relinking. The zero value changes nothing.
type stamp struct{ Old, New string }

// unlisted invents a Kubernetes version that is not in the list, by changing the last digit of
// versions[0]. It returns both the original and the invented version.
func unlisted(versions []string) (stamp, error) {
	old := versions[0]
	prefix, last := old[:len(old)-1], int(old[len(old)-1]-'0')
	for i := range 10 {
		if version := fmt.Sprint(prefix, (last+i)%10); !slices.Contains(versions, version) {
			return stamp{old, version}, nil
		}
	}
	return stamp{}, fmt.Errorf("cannot derive a fake patch version from %s: every candidate is a known release", old)
}

func (s stamp) apply(data []byte) []byte {
	if s == (stamp{}) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(s.Old), []byte(s.New))
}
