package reset

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

const (
	handlesCRD = crds + "ipamhandles.crd.projectcalico.org"
	handles    = "crd.projectcalico.org/ipamhandles/"
	podIP      = "cni.projectcalico.org/podIP"
)

// withCalico returns a cluster whose one pod has the given address and label.
func withCalico(t *testing.T, address, label string) state {
	t.Helper()
	return objects{
		handlesCRD:        manifest("CustomResourceDefinition", "handles", "", ""),
		handles + address: manifest("IPAMHandle", address, "", ""),
		"pods/ns/a":       manifest("Pod", "a", "labels: {l: "+label+"}, annotations: {"+podIP+": "+address+"}", ""),
	}.state(t)
}

func TestARestartedPodsAddressIsNoChange(t *testing.T) {
	saved := newBaseline(withCalico(t, "10.0.0.1", "x"))
	if got := saved.compare(withCalico(t, "10.0.0.2", "x")); len(got) > 0 {
		t.Errorf("got the changes %v", changesOf(got))
	}
}

func TestRecordsOfANewPodNetworkAreChanges(t *testing.T) {
	changes := changesOf(newBaseline(state{}).compare(withCalico(t, "10.0.0.1", "x")))
	if got := xslices.Map(changes, Change.String); !slices.Contains(got, "added IPAMHandle ns/10.0.0.1") {
		t.Errorf("got %q", got)
	}
}

func TestHardResetKeepsTheAddressesInUse(t *testing.T) {
	saved := newBaseline(withCalico(t, "10.0.0.1", "x"))
	values := saved.image(withCalico(t, "10.0.0.2", "z"), plan{})
	if diff := cmp.Diff([]string{handlesCRD, handles + "10.0.0.2", "pods/ns/a"}, slices.Sorted(maps.Keys(values))); diff != "" {
		t.Error(diff)
	}
	pod := (&object{stored: values["pods/ns/a"]}).fields()
	if pod.GetAnnotations()[podIP] != "10.0.0.2" || pod.GetLabels()["l"] != "x" {
		t.Errorf("got %v, want the live address and the saved label", pod.Object["metadata"])
	}
}
