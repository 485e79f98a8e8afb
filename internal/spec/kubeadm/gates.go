package kubeadm

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// gateTable has the feature gates of the listed versions. hack/kubetables generates it.
//
//go:embed gates.tsv
var gateTable string

// gateRow says that the listed versions from first to last have a gate.
type gateRow struct {
	name string
	// lock is the only value that the gate accepts, or unlocked.
	lock        string
	first, last string
}

const (
	unlocked = "-"
	// kubeadmPrefix starts the names of kubeadm's own gates in the table.
	kubeadmPrefix = "kubeadm/"
)

var gateRows = sync.OnceValue(func() []gateRow {
	var rows []gateRow
	for line := range strings.Lines(gateTable) {
		if f := strings.Fields(line); f[0] != "#" {
			rows = append(rows, gateRow{name: f[0], lock: f[1], first: f[2], last: f[3]})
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

// Check compares a gate with those of its version. The result is the zero value if there is no problem, or if
// the version is newer than the table and the newest listed version has none.
func (g Gate) Check() GateProblem {
	if g.Name == "AllAlpha" || g.Name == "AllBeta" {
		return GateProblem{}
	}
	prefix := ""
	if g.OfKubeadm {
		prefix = kubeadmPrefix
	}

	listed := nearestListed(g.Version)
	isSameMinor := semver.MajorMinor(listed) == semver.MajorMinor(g.Version)
	isRelease := semver.Prerelease(g.Version)+semver.Build(g.Version) == ""
	isCertain := isSameMinor && isRelease && !g.IsEmulated

	var current []string
	var lastVersion string
	for _, row := range gateRows() {
		isCurrent := semver.Compare(row.first, listed) <= 0 && semver.Compare(listed, row.last) <= 0
		if isCurrent && strings.HasPrefix(row.name, kubeadmPrefix) == g.OfKubeadm {
			current = append(current, strings.TrimPrefix(row.name, prefix))
		}
		if row.name != prefix+g.Name {
			continue
		}
		if isCurrent {
			return g.checkLock(row.lock, listed, isCertain)
		}
		lastVersion = slices.MaxFunc([]string{lastVersion, row.last}, semver.Compare)
	}

	lastMinor, minor := semver.MajorMinor(lastVersion), semver.MajorMinor(listed)
	if lastMinor != "" && semver.Compare(lastMinor, minor) < 0 {
		return GateProblem{fmt.Sprintf("feature gate %s was removed after Kubernetes %s", g.Name, lastMinor), isCertain}
	}
	if !isSameMinor {
		return GateProblem{} // the gate may be new
	}

	// A patch release can add a gate.
	text := fmt.Sprintf("Kubernetes %s has no feature gate %s", listed, g.Name)
	if nearest := suggest.Nearest(g.Name, current); nearest != "" {
		text += fmt.Sprintf("; did you mean %q?", nearest)
	}
	return GateProblem{Text: text}
}

func (g Gate) checkLock(lock, listed string, isCertain bool) GateProblem {
	if lock == unlocked || lock == strconv.FormatBool(g.Value) {
		return GateProblem{}
	}
	text := fmt.Sprintf("feature gate %s is locked to %s in Kubernetes %s", g.Name, lock, semver.MajorMinor(listed))
	return GateProblem{text, isCertain}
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

// gatesOf returns the gates in a node's patched documents.
func (r *renderer) gatesOf(n clusterconfig.Node, registration object) []Gate {
	version := r.in.Cluster.KubernetesVersion
	ofKubelet := Gate{Version: cmp.Or(n.KubernetesVersion, version)}

	// The kubelet's flag overrides its configuration file.
	kubelet := gatesInDocument(r.nodeKubelet)
	kubeletArgs, _ := argsOf(child(registration, "nodeRegistration")["kubeletExtraArgs"])
	maps.Copy(kubelet, gatesInFlags(kubeletArgs))

	gates := slices.Concat(
		listGates(ofKubelet, kubelet),
		listGates(Gate{Version: version}, gatesInDocument(r.proxy)),
		listGates(Gate{Version: version, OfKubeadm: true}, gatesInDocument(r.cluster)),
	)
	for _, name := range components {
		args, _ := argsOf(child(r.cluster, name)["extraArgs"])
		_, isEmulated := valueOf(args, "emulated-version")
		gates = append(gates, listGates(Gate{Version: version, IsEmulated: isEmulated}, gatesInFlags(args))...)
	}
	return gates
}

// listGates returns a copy of a gate for each name and value.
func listGates(like Gate, values map[string]bool) []Gate {
	var gates []Gate
	for _, name := range slices.Sorted(maps.Keys(values)) {
		like.Name = name
		like.Value = values[name]
		gates = append(gates, like)
	}
	return gates
}

func gatesInDocument(doc object) map[string]bool {
	gates := map[string]bool{}
	for name, value := range child(clone(doc), "featureGates") {
		if isOn, isBool := value.(bool); isBool {
			gates[name] = isOn
		}
	}
	return gates
}

// gatesInFlags reads flags such as --feature-gates=A=true,kube:B=false. The component reports malformed ones.
func gatesInFlags(args []arg) map[string]bool {
	gates := map[string]bool{}
	for _, a := range args {
		if a.name != featureGates {
			continue
		}
		for pair := range strings.SplitSeq(a.value, ",") {
			name, text, _ := strings.Cut(pair, "=")
			if isOn, err := strconv.ParseBool(strings.TrimSpace(text)); err == nil {
				gates[strings.TrimPrefix(strings.TrimSpace(name), "kube:")] = isOn
			}
		}
	}
	return gates
}
