package cri

import "slices"

// LimitationsAt returns the runtime's limitations at the given full versions, including runc's: those of
// the default version, and the features that these versions lack.
func (r Runtime) LimitationsAt(v Versions) []string {
	at := r.At(v)
	limitations := slices.Clone(at.Limitations)
	for _, f := range []struct {
		has     feature
		lacking string
	}{
		{imageVolumes, "no image volumes"},
		{userNamespaces, "no user namespaces"},
		{cdi, "CDI is off"},
		{nri, "NRI is off"},
	} {
		if *f.has(&r) && !*f.has(&at) {
			limitations = append(limitations, f.lacking)
		}
	}
	return limitations
}
