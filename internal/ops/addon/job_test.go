package addon

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// jobOf returns a Job that installs a test add-on with the given objects, each written "Kind name".
func jobOf(t *testing.T, client *dynamicfake.FakeDynamicClient, names ...string) *Job {
	t.Helper()
	var text strings.Builder
	for _, name := range names {
		kind, name, _ := strings.Cut(name, " ")
		text.WriteString("---\napiVersion: " + map[string]string{"Secret": "v1", "APIService": "apiregistration.k8s.io/v1"}[kind] +
			"\nkind: " + kind + "\nmetadata: {name: " + name + ", namespace: ns}\n")
	}
	return &Job{
		Client: client, All: []addonspec.Addon{{Name: "x", Files: []addonspec.File{{}}}}, release: func() {},
		files: [][][][]byte{{{[]byte(text.String())}}},
	}
}

// existingObjects returns the names of the test objects that exist.
func existingObjects(t *testing.T, client *dynamicfake.FakeDynamicClient) []string {
	t.Helper()
	var names []string
	for _, r := range []objectReference{
		{"v1", "ConfigMap", recordNamespace, recordPrefix + "x"},
		{"v1", "Secret", "ns", "a"},
		{"v1", "Secret", "ns", "b"},
		{"apiregistration.k8s.io/v1", "APIService", "ns", "api"},
	} {
		o, err := resource(client, r).Get(t.Context(), r.Name, metav1.GetOptions{})
		if err == nil {
			names = append(names, r.Name)
			if o.GetLabels()[Label] != "x" {
				t.Errorf("%s does not say whose it is", r.Name)
			}
		}
	}
	return names
}

func TestInstallAndUninstall(t *testing.T) {
	client := clustertest.Applying(t, "")
	if err := jobOf(t, client, "Secret a", "APIService api", "Secret b").Install(t.Context(), addonspec.Values{}, status.Discard); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{recordPrefix + "x", "a", "b", "api"}, existingObjects(t, client)); diff != "" {
		t.Error(diff)
	}
	// Installing a version that no longer has an object deletes that object.
	if err := jobOf(t, client, "Secret a", "APIService api").Install(t.Context(), addonspec.Values{}, status.Discard); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{recordPrefix + "x", "a", "api"}, existingObjects(t, client)); diff != "" {
		t.Error(diff)
	}
	have, err := readRecords(t.Context(), client)
	if err != nil || len(have) != 1 || have[0].state() != "installed" {
		t.Fatalf("records %v, err = %v", have, err)
	}
	if err := have[0].uninstall(t.Context(), client, status.Discard); err != nil {
		t.Fatal(err)
	}
	if left := existingObjects(t, client); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
	deleted := slices.DeleteFunc(client.Actions(), func(a ktesting.Action) bool { return a.GetVerb() != "delete" })
	if last := deleted[len(deleted)-1].(ktesting.DeleteAction); last.GetName() != recordPrefix+"x" {
		t.Errorf("what is deleted last is %s, and no record of the rest is left should that fail", last.GetName())
	}
}

// pendingPod returns an unschedulable pod that belongs to an add-on.
func pendingPod(name, addon string) *unstructured.Unstructured {
	o := object("v1", "Pod", name)
	o.SetNamespace("ns")
	o.SetLabels(map[string]string{Label: addon})
	o.Object["status"] = map[string]any{"phase": "Pending", "conditions": []any{
		map[string]any{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no room"},
	}}
	return o
}

func TestPodsHaveTheAddonLabel(t *testing.T) {
	o := object("apps/v1", "Deployment", "d")
	o.Object["spec"] = map[string]any{"template": map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": "d"}}, "spec": map[string]any{}}}
	if err := setAddonLabel(o, "x"); err != nil {
		t.Fatal(err)
	}
	labels, _, _ := unstructured.NestedStringMap(o.Object, "spec", "template", "metadata", "labels")
	if diff := cmp.Diff(map[string]string{"app": "d", Label: "x"}, labels); diff != "" {
		t.Error(diff)
	}
}

func TestFailedInstallIsRolledBack(t *testing.T) {
	client := clustertest.Applying(t, "api")
	for name, of := range map[string]string{"stuck": "x", "another": "y"} {
		if err := client.Tracker().Create(apicall.Pods, pendingPod(name, of), "ns"); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeoutCause(t.Context(), 300*time.Millisecond, cluster.ReadyTimeoutError(time.Second))
	defer cancel()
	err := jobOf(t, client, "Secret a", "APIService api").Install(ctx, addonspec.Values{}, status.Discard)
	var late *steps.TimeoutError
	if !errors.As(err, &late) || !strings.Contains(err.Error(), "add-on x: waiting for APIService api (not Available yet; pod stuck: pending, Unschedulable no room)") {
		t.Errorf("err = %v", err)
	}
	if left := existingObjects(t, client); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestFailedUpgradeIsNotRolledBack checks that a failed reinstall keeps the existing add-on.
func TestFailedUpgradeIsNotRolledBack(t *testing.T) {
	client := clustertest.Applying(t, "api")
	if err := jobOf(t, client, "Secret a").Install(t.Context(), addonspec.Values{}, status.Discard); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := jobOf(t, client, "Secret b", "APIService api").Install(ctx, addonspec.Values{}, status.Discard); err == nil {
		t.Error("it never works")
	}
	if diff := cmp.Diff([]string{recordPrefix + "x", "a", "b", "api"}, existingObjects(t, client)); diff != "" {
		t.Error(diff)
	}
	have, err := readRecords(t.Context(), client)
	if err != nil || len(have) != 1 || have[0].state() != "incomplete" {
		t.Fatalf("records %v, err = %v", have, err)
	}
	if err := have[0].uninstall(t.Context(), client, status.Discard); err != nil {
		t.Fatal(err)
	}
	if left := existingObjects(t, client); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}
