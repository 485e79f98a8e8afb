package addon

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

func object(apiVersion, kind, name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"name": name}}}
}

func TestStagesOfAnAddon(t *testing.T) {
	stages := splitIntoStages([]*unstructured.Unstructured{
		object("example.com/v1", "Thing", "t"),
		object("apps/v1", "Deployment", "d"),
		object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "things.example.com"),
		object("rbac.authorization.k8s.io/v1", "ClusterRole", "r"),
		object("apiregistration.k8s.io/v1", "APIService", "a"),
		object("gateway.networking.k8s.io/v1", "GatewayClass", "g"),
		object("v1", "Namespace", "n"),
	})
	var got [][]string
	for _, s := range stages {
		var names []string
		for _, o := range s {
			names = append(names, o.GetName())
		}
		got = append(got, names)
	}
	want := [][]string{{"things.example.com", "n"}, {"d", "r", "a"}, {"t", "g"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestObsoleteObjects(t *testing.T) {
	ref := func(version, kind, name string) objectReference {
		return objectReference{APIVersion: version, Kind: kind, Name: name}
	}
	before := &record{Stages: [][]objectReference{
		{ref("apiextensions.k8s.io/v1beta1", crdKind, "things")}, {ref("v1", "Secret", "a"), ref("v1", "ConfigMap", "a")},
	}}
	now := record{Stages: [][]objectReference{{ref("apiextensions.k8s.io/v1", crdKind, "things")}, {ref("v1", "ConfigMap", "a")}}}
	if diff := cmp.Diff([][]objectReference{{ref("v1", "Secret", "a")}}, before.without(now)); diff != "" {
		t.Error(diff)
	}
	if gone := (*record)(nil).without(now); gone != nil {
		t.Errorf("of nothing, %v is gone", gone)
	}
}

func TestUninstallOrder(t *testing.T) {
	have := []record{{Name: "a"}, {Name: "b", Requires: []string{"a"}}, {Name: "c", Requires: []string{"b", "a"}}, {Name: "d"}}
	selected, err := selectForUninstall(have, []string{"a", "b", "c", "a"})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, r := range selected {
		names = append(names, r.Name)
	}
	if diff := cmp.Diff([]string{"c", "b", "a"}, names); diff != "" {
		t.Error(diff)
	}
	for name, names := range map[string][]string{"not installed": {"d", "x"}, "required": {"b"}} {
		if _, err := selectForUninstall(have, names); failure.Code(err) != failure.CodeUsage || len(failure.Hints(err)) == 0 {
			t.Errorf("%s: err = %v", name, err)
		}
	}
}

// TestAddonsAreCompatible checks the add-on table against the component catalog. The add-ons'
// images must match the on-demand images, and every file must come from a known module graph.
func TestAddonsAreCompatible(t *testing.T) {
	table, err := addonspec.Load()
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	graphs := map[string]bool{}
	for _, g := range catalog.Graphs {
		graphs[g.Name] = true
	}
	onDemand, err := build.OnDemandImages()
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	artifacts := addonspec.ArtifactsOf(table.All())
	for _, name := range artifacts.Images {
		used[name] = true
		if onDemand[name] == "" {
			t.Errorf("image %s of an add-on is no image on demand", name)
		}
	}
	for name := range onDemand {
		if !used[name] {
			t.Errorf("image %s is of no add-on", name)
		}
	}
	for _, f := range artifacts.Files {
		if f.URL == "" && !graphs[f.Graph] {
			t.Errorf("file %s is of no module graph", f.Path)
		}
	}
}

// TestForeignObjectsAreNotOverwritten checks that an install fails if someone else has already
// created one of the add-on's objects.
func TestForeignObjectsAreNotOverwritten(t *testing.T) {
	own, others := object("v1", "Namespace", "own"), object("v1", "Namespace", "others")
	own.SetLabels(map[string]string{Label: "a"})
	client := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), own.DeepCopy(), others.DeepCopy())
	fresh := object("example.com/v1", "Thing", "t")
	if err := checkConflicts(t.Context(), client, "a", []*unstructured.Unstructured{own, fresh}); err != nil {
		t.Error(err)
	}
	err := checkConflicts(t.Context(), client, "a", []*unstructured.Unstructured{own, others})
	if err == nil || !strings.Contains(err.Error(), "Namespace others") || len(failure.Hints(err)) == 0 {
		t.Errorf("err = %v", err)
	}
}
