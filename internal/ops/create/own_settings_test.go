package create

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// settings are the feature gates and the flags, as "COMPONENT FLAG", that kluster sets for a version.
type settings struct {
	version string
	gates   []kubeadm.Gate
	flags   []string
}

// variants are the configurations in which kluster sets other gates or flags.
func variants(version string) []string {
	all := []string{
		"", "kubeadmDefaults: true", "ephemeral: true", "runtimeConfig: {api/alpha: 'true'}", "featureGates: {AllBeta: true}",
		"nodes: [{}, {}, {}, {role: worker, taints: [{key: a, effect: NoSchedule}]}]",
	}
	for _, runtime := range cri.All() {
		all = append(all, "runtime: "+runtime.Name)
	}
	if semver.MajorMinor(version) == "v1.23" {
		all = append(all, "runtime: dockershim")
	}
	if semver.Compare(version, "v1.31") >= 0 {
		all = append(all, "hardened: true")
	}
	return all
}

func TestEachVersionHasTheGatesAndFlagsThatKlusterSets(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range catalog.Versions() {
		t.Run(version, func(t *testing.T) {
			known := flagsOf(t, version)
			if len(known) == 0 {
				t.Fatal("got no flags, want the version's tables: run go run ./hack/kubetables")
			}

			s := settingsOf(t, version)
			for _, gate := range s.gates {
				if problem := gate.Check(); problem.Text != "" {
					t.Errorf("got %q, want no problem", problem.Text)
				}
			}
			for _, flag := range slices.Compact(slices.Sorted(slices.Values(s.flags))) {
				if !slices.Contains(known, flag) {
					t.Errorf("got the flag %q, want only flags that the version has", flag)
				}
			}
		})
	}
}

// flagsOf returns a version's flags from the table that hack/kubetables generates.
func flagsOf(t *testing.T, version string) []string {
	t.Helper()
	table, err := os.ReadFile("testdata/flags.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var flags []string
	for line := range strings.Lines(string(table)) {
		row := strings.Fields(line)
		if row[0] != "#" && semver.Compare(row[2], version) <= 0 && semver.Compare(version, row[3]) <= 0 {
			flags = append(flags, row[0]+" "+row[1])
		}
	}
	return flags
}

func settingsOf(t *testing.T, version string) *settings {
	t.Helper()
	s := &settings{version: version}
	s.gates = append(s.gates, kubeadm.Gate{Name: nodespec.UserNamespaceGate, Value: true, Version: version})
	for _, file := range []string{"etc/default/kubelet", "usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"} {
		text, err := os.ReadFile("../../../node-image/rootfs/" + file)
		if err != nil {
			t.Fatal(err)
		}
		s.addKubeletFlags(text)
	}

	for _, variant := range variants(version) {
		cfg, err := configOf(t, "kubernetesVersion: "+version+"\n"+variant)
		if err != nil {
			t.Fatalf("%s: %v", variant, err)
		}
		b := provision.New(clustertest.Env(t, clustertest.Engine(t)), cfg)
		site, err := preflight(t.Context(), b, Options{NoKubeconfig: true})
		if err != nil {
			t.Fatalf("%s: %v", variant, err)
		}
		plan, err := rehearse(t.Context(), b, site, nil)
		if err != nil {
			t.Fatalf("%s: %v", variant, err)
		}

		for _, node := range plan.batch.Kubeadm {
			s.gates = append(s.gates, node.Gates...)
			for _, file := range node.Files {
				s.addFile(t, file)
			}
		}
	}
	return s
}

var flagName = regexp.MustCompile(`--([a-z-]+)=`)

func (s *settings) addKubeletFlags(text []byte) {
	for _, match := range flagName.FindAllSubmatch(text, -1) {
		s.flags = append(s.flags, "kubelet "+string(match[1]))
	}
}

// flagSet is a component's extraArgs, which are a map or a list, depending on kubeadm's API version.
type flagSet struct{ ExtraArgs any }

func (f flagSet) names() []string {
	byName, _ := f.ExtraArgs.(map[string]any)
	names := slices.Collect(maps.Keys(byName))
	list, _ := f.ExtraArgs.([]any)
	for _, item := range list {
		names = append(names, item.(map[string]any)["name"].(string))
	}
	return names
}

func (s *settings) addFile(t *testing.T, file nodespec.File) {
	t.Helper()
	if strings.HasSuffix(file.Path, "kubeadm-flags.env") {
		s.addKubeletFlags(file.Data)
		return
	}
	if !strings.HasPrefix(file.Path, "/etc/kluster/kubeadm") && !strings.HasPrefix(file.Path, kubeadm.DropInDir) {
		return
	}

	for text := range strings.SplitSeq(string(file.Data), "\n---\n") {
		var doc struct {
			Kind                                    string
			FeatureGates                            map[string]bool
			APIServer, ControllerManager, Scheduler flagSet
			Etcd                                    struct{ Local flagSet }
		}
		if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
			t.Fatalf("%s: %v", file.Path, err)
		}

		for name, value := range doc.FeatureGates {
			s.gates = append(s.gates, kubeadm.Gate{Name: name, Value: value, Version: s.version, OfKubeadm: doc.Kind == "ClusterConfiguration"})
		}
		components := map[string]flagSet{
			"apiServer": doc.APIServer, "controllerManager": doc.ControllerManager, "scheduler": doc.Scheduler, "etcd": doc.Etcd.Local,
		}
		for component, set := range components {
			for _, name := range set.names() {
				s.flags = append(s.flags, component+" "+name)
			}
		}
	}
}
