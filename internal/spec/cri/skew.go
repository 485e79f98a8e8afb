package cri

import (
	"fmt"

	"golang.org/x/mod/semver"
)

// CheckKubelet returns an error if a Kubernetes version cannot use the runtime. releases has the full
// versions of the products that are upstream's unchanged releases. Nothing is known about other builds.
func (r Runtime) CheckKubelet(kubernetes string, releases Versions) error {
	minor := semver.MajorMinor(kubernetes)
	if r.LastKubernetes != "" && semver.Compare(minor, r.LastKubernetes) > 0 {
		return fmt.Errorf("%s is not available in Kubernetes %s: it was removed after %s", r.Name, kubernetes, r.LastKubernetes)
	}

	s := releases.seriesOf(r.Name)
	if s.unusableFrom != "" && semver.Compare(minor, s.unusableFrom) >= 0 {
		return fmt.Errorf("%s %s does not work with Kubernetes %s: %s", r.Name, releases[r.Name][1:], kubernetes, s.reason)
	}
	return nil
}

// SkewNote returns a note if upstream does not support a runtime's version with a Kubernetes version, or "".
func SkewNote(runtime string, versions Versions, kubernetes string) string {
	has, want := semver.MajorMinor(versions[runtime]), semver.MajorMinor(kubernetes)

	s := versions.seriesOf(runtime)
	if s.announcedEnd != "" && semver.Compare(want, s.announcedEnd) >= 0 {
		return fmt.Sprintf("warning: upstream has announced that Kubernetes %s will not support %s %s: %s",
			s.announcedEnd, runtime, has[1:], s.reason)
	}
	if runtime == CRIO && has != "" && has != want {
		return fmt.Sprintf("CRI-O %s runs with Kubernetes %s, but upstream supports only matching minor versions", has, want)
	}
	return ""
}
