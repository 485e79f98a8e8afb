package kubeadm

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/suggest"
)

// gateTable has the feature gates of the listed versions. hack/kubetables generates it.
//
//go:embed gates.tsv
var gateTable string

// gateRow says that the listed versions from first to last have a gate.
type gateRow struct {
	name      string
	ofKubeadm bool
	// lock is the only value that the gate accepts, or unlocked.
	lock        string
	first, last string
}

const unlocked = "-"

var gateRows = sync.OnceValue(func() []gateRow {
	var rows []gateRow
	for line := range strings.Lines(gateTable) {
		if f := strings.Fields(line); f[0] != "#" {
			name, ofKubeadm := strings.CutPrefix(f[0], "kubeadm/")
			rows = append(rows, gateRow{name: name, ofKubeadm: ofKubeadm, lock: f[1], first: f[2], last: f[3]})
		}
	}
	return rows
})

// Gate is a feature gate that a component is started with.
type Gate struct {
	Name  string
	Value bool
	// Version is the component's Kubernetes version.
	Version string
	// OfKubeadm is true for a gate in ClusterConfiguration.featureGates, which has its own names.
	OfKubeadm bool
	// IsEmulated is true if the component emulates another version, whose gates then apply.
	IsEmulated bool
}

// GateProblem is a reason why a component may not start.
type GateProblem struct {
	Text string
	// IsCertain is true if the release has removed the gate or locked it to the other value.
	IsCertain bool
}

// Check compares a gate with those of the nearest listed version. The result is the zero value if there is no
// problem.
func (g Gate) Check() GateProblem {
	if g.Name == "AllAlpha" || g.Name == "AllBeta" {
		return GateProblem{}
	}

	listed := nearestListed(g.Version)
	minor := semver.MajorMinor(listed)
	isSameMinor := minor == semver.MajorMinor(g.Version)
	isRelease := semver.Prerelease(g.Version)+semver.Build(g.Version) == ""
	isCertain := isSameMinor && isRelease && !g.IsEmulated

	locks := g.locksIn(listed)
	lock, exists := locks[g.Name]
	last := g.lastMinor()
	switch {
	case lock == unlocked || lock == strconv.FormatBool(g.Value):
		return GateProblem{}
	case exists:
		return GateProblem{fmt.Sprintf("feature gate %s is locked to %s in Kubernetes %s", g.Name, lock, minor), isCertain}
	case last != "" && semver.Compare(last, minor) < 0:
		return GateProblem{fmt.Sprintf("feature gate %s was removed after Kubernetes %s", g.Name, last), isCertain}
	case !isSameMinor:
		return GateProblem{} // the gate may be new
	}

	// This is never certain, because a patch release can add a gate.
	text := fmt.Sprintf("Kubernetes %s has no feature gate %s", listed, g.Name)
	if nearest := suggest.Nearest(g.Name, slices.Sorted(maps.Keys(locks))); nearest != "" {
		text += fmt.Sprintf("; did you mean %q?", nearest)
	}
	return GateProblem{Text: text}
}

// locksIn maps the gates that g's component has in a listed version to their locks.
func (g Gate) locksIn(listed string) map[string]string {
	locks := map[string]string{}
	for _, row := range gateRows() {
		if row.ofKubeadm == g.OfKubeadm && semver.Compare(row.first, listed) <= 0 && semver.Compare(listed, row.last) <= 0 {
			locks[row.name] = row.lock
		}
	}
	return locks
}

// lastMinor returns the newest listed minor version that has the gate, or "".
func (g Gate) lastMinor() string {
	var last string
	for _, row := range gateRows() {
		if row.ofKubeadm == g.OfKubeadm && row.name == g.Name && semver.Compare(row.last, last) > 0 {
			last = row.last
		}
	}
	return semver.MajorMinor(last)
}

// nearestListed returns the version in the table whose gates a version most likely has: the newest one up to
// it in its minor version, or else the oldest one of that minor version, or else the newest one before it.
func nearestListed(version string) string {
	var listed []string
	for _, row := range gateRows() {
		listed = append(listed, row.first, row.last)
	}
	semver.Sort(listed)

	nearest := listed[0]
	for _, candidate := range listed {
		isFirstOfMinor := semver.MajorMinor(candidate) == semver.MajorMinor(version) &&
			semver.MajorMinor(nearest) != semver.MajorMinor(version)
		if isFirstOfMinor || semver.Compare(candidate, version) <= 0 {
			nearest = candidate
		}
	}
	return nearest
}
