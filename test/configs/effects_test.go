package configs_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// effect says how to observe some inputs of "kluster create" in a cluster.
type effect struct {
	// inputs lists configuration fields and flags, separated by spaces.
	inputs string
	check  check
}

// trial is a cluster that combines many inputs.
type trial struct {
	name string
	// setUp prepares what the inputs refer to, and returns the configuration and the flags.
	setUp func(ctx SpecContext, f *fixtures) (config string, flags []string)
	// effects may use the fixtures only when the checks run.
	effects func(f *fixtures) []effect
}

// fixtures holds the values that differ between runs.
type fixtures struct {
	*harness.Kluster
	name, dir string
	// ports holds free host ports, by purpose.
	ports map[string]int
	// values holds other results of setUp.
	values map[string]string
}

// port returns a free host port, which is the same for each call with that purpose.
func (f *fixtures) port(purpose string) string {
	if f.ports[purpose] == 0 {
		f.ports[purpose] = harness.FreePort()
	}
	return fmt.Sprint(f.ports[purpose])
}

// write creates a file in the configuration's directory, and returns its path.
func (f *fixtures) write(name, text string) string {
	GinkgoHelper()
	file := filepath.Join(f.dir, name)
	Expect(os.MkdirAll(filepath.Dir(file), 0o755)).To(Succeed())
	Expect(os.WriteFile(file, []byte(text), 0o644)).To(Succeed())
	return file
}

// later makes a check from values that exist only after setUp.
func later(get func() check) check {
	return check{run: func(ctx SpecContext, c *made) { get().run(ctx, c) }}
}

// all combines checks.
func all(checks ...check) check {
	return check{run: func(ctx SpecContext, c *made) {
		for _, one := range checks {
			By(one.about)
			one.run(ctx, c)
		}
	}}
}

var trials = []trial{ofClusterFields, ofNodeFields, ofFlags, ofPrepare, ofOlderWorker}

var _ = Describe("Every input has its effect:", func() {
	for _, t := range trials {
		Describe(t.name, harness.ChangeIf(t.name == ofFlags.name || t.name == ofClusterFields.name), Ordered, ContinueOnFailure, func() {
			f := &fixtures{ports: map[string]int{}, values: map[string]string{}}
			var c *made
			BeforeAll(func(ctx SpecContext) { c = t.create(ctx, f) }, NodeTimeout(harness.CreateTimeout+30*time.Minute)) // it may compile
			for _, e := range t.effects(f) {
				It(e.inputs, func(ctx SpecContext) { e.check.run(ctx, c) }, NodeTimeout(5*time.Minute))
			}
		})
	}
})

func (t trial) create(ctx SpecContext, f *fixtures) *made {
	GinkgoHelper()
	f.Kluster, f.name, f.dir = harness.New(), harness.Name("effect"), GinkgoT().TempDir()
	config, flags := t.setUp(ctx, f)
	DeferCleanup(f.Delete, f.name)
	file := f.write("cluster.yaml", header+config)

	r := f.Must(ctx, append([]string{"create", "--output", "json", "--config", file}, flags...)...)
	c, err := harness.Connect(f.Kluster, f.name)
	Expect(err).NotTo(HaveOccurred())
	r.Decode(&c.Summary)
	return &made{Cluster: c, Notes: c.Summary.Notes, Talk: r.Stderr}
}

// spec is a spec of another suite, given by its file in the directory test and by its text.
type spec struct{ file, text string }

// observedElsewhere maps inputs to the specs that show their effect in a cluster.
var observedElsewhere = map[string]spec{
	"networking.ipFamily": {"configs/networking_test.go", "with dual-stack networking"},
	"networking.cni":      {"configs/podnetwork_test.go", "Flannel"},
	"simulatedNodes":      {"configs/simulated_test.go", "run only pods that opt in"},
	"hardened --hardened": {"hardened/hardened_test.go", "keeps Secrets encrypted in etcd"},
	"--kubeadm-defaults":  {"kubeadm/parity_test.go", "has none of the tuning with --kubeadm-defaults"},
	"--device":            {"devices/devices_test.go", "a pod opens the devices that it requests"},
	"prepare.pull --pull": {"cluster/pull_test.go", "is pulled by a create, but not by a dry run"},
	"--retain":            {"lifecycle/interrupt_test.go", "keeps the partial cluster with --retain"},
	"--from --new-ca":     {"snapshots/snapshots_test.go", "is forked onto one node, with a new CA"},
	"--nodes":             {"cluster/nodes_test.go", "are all schedulable control planes"},

	"patches.docker nodes.patches.docker": {"runtimes/docker_test.go", "applies the patches of the cluster and of the node"},
	"registries.mirrors":                  {"pulls/pulls_test.go", "uses the mirror of a nonexistent registry"},
	"registries.credentials":              {"pulls/pulls_test.go", "uses credentials from the user's Docker config"},
	"certificateAuthorities":              {"pulls/pulls_test.go", "trusts a private CA"},
	"proxy.http proxy.https proxy.no":     {"pulls/pulls_test.go", "uses the proxy, except for cluster addresses and excluded hosts"},

	"registries.local.hostPort registries.caches.registry registries.caches.url": {
		"runtimes/registry_test.go", "serve every runtime, and a second cluster without the upstream",
	},
}

// fieldsOf returns the paths of the fields of a type that have no fields themselves.
func fieldsOf(of reflect.Type, prefix string) []string {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}
	// A step's chart and condition have the types of the lists beside it.
	if of.Kind() != reflect.Struct || strings.HasPrefix(prefix, "prepare.steps.") && prefix != "prepare.steps." {
		return []string{strings.TrimSuffix(prefix, ".")}
	}
	var paths []string
	for field := range of.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "apiVersion" && name != "kind" {
			paths = append(paths, fieldsOf(field.Type, prefix+name+".")...)
		}
	}
	return paths
}

// flagsOfCreate reads the generated reference, which another test keeps current.
func flagsOfCreate(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/cli/kluster_create.md")
	if err != nil {
		t.Fatal(err)
	}
	own, _, _ := strings.Cut(string(page), "## Flags of every command")
	var flags []string
	for _, match := range regexp.MustCompile(`(?m)^  (?:-\w,|   ) (--[a-z-]+)`).FindAllStringSubmatch(own, -1) {
		flags = append(flags, match[1])
	}
	return slices.DeleteFunc(flags, func(name string) bool { return name == "--help" })
}

func TestEveryInputHasARow(t *testing.T) {
	rows := slices.Collect(maps.Keys(observedElsewhere))
	for _, trial := range trials {
		for _, e := range trial.effects(nil) {
			rows = append(rows, e.inputs)
		}
	}
	observed := strings.Fields(strings.Join(rows, " "))
	inputs := append(fieldsOf(reflect.TypeFor[v1alpha1.Cluster](), ""), flagsOfCreate(t)...)

	for _, input := range inputs {
		if !slices.Contains(observed, input) {
			t.Errorf("no row says how to observe %s in a cluster", input)
		}
	}
	for _, input := range observed {
		if !slices.Contains(inputs, input) {
			t.Errorf("a row names %s, which is neither a field nor a flag", input)
		}
	}
}

func TestSpecsOfOtherSuitesExist(t *testing.T) {
	for inputs, s := range observedElsewhere {
		t.Run(inputs, func(t *testing.T) {
			source, err := os.ReadFile(filepath.Join("..", s.file))
			if err != nil || !strings.Contains(string(source), `("`+s.text) {
				t.Errorf("%s has no spec %q: %v", s.file, s.text, err)
			}
		})
	}
}
