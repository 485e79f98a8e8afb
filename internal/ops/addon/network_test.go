package addon

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// nodeThatIs returns a node with the given Ready status. Only a node with a pod network is Ready.
func nodeThatIs(ready corev1.ConditionStatus) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "n"},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, Message: "cni plugin not initialized"}}},
	}
}

func TestAClusterKeepsItsPodNetwork(t *testing.T) {
	for name, test := range map[string]struct {
		cni       string
		installed string
		ready     corev1.ConditionStatus
		wanted    addonspec.Addon
		has       string // the refusal
	}{
		"none yet":                     {"none", "", corev1.ConditionFalse, addonspec.Addon{Name: "flannel", PodNetwork: true}, ""},
		"again":                        {"flannel", "", corev1.ConditionTrue, addonspec.Addon{Name: "flannel", PodNetwork: true}, ""},
		"again, though made with none": {"none", "flannel", corev1.ConditionTrue, addonspec.Addon{Name: "flannel", PodNetwork: true}, ""},
		"kluster's own":                {"default", "", corev1.ConditionTrue, addonspec.Addon{Name: "flannel", PodNetwork: true}, "already uses kluster's built-in"},
		"another add-on":               {"other", "", corev1.ConditionTrue, addonspec.Addon{Name: "flannel", PodNetwork: true}, "already uses other"},
		"another, installed later":     {"none", "flannel", corev1.ConditionTrue, addonspec.Addon{Name: "other", PodNetwork: true}, "already uses flannel"},
		"the user's":                   {"none", "", corev1.ConditionTrue, addonspec.Addon{Name: "flannel", PodNetwork: true}, "already uses a manually installed pod network"},
		"no pod network":               {"default", "", corev1.ConditionTrue, addonspec.Addon{Name: "traefik"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			j := &Job{All: []addonspec.Addon{test.wanted}, Client: clustertest.Applying(t, "")}
			if test.installed != "" {
				if err := (record{Name: test.installed, Installed: true}).write(t.Context(), j.Client); err != nil {
					t.Fatal(err)
				}
			}
			err := j.checkNetwork(t.Context(), test.cni, fake.NewClientset(nodeThatIs(test.ready)))
			if test.has == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), test.has) || len(failure.Hints(err)) == 0 {
				t.Errorf("err = %v", err)
			}
		})
	}
}

func TestPodNetworkIsNotUninstalled(t *testing.T) {
	if err := checkNotNetwork([]record{{Name: "metrics-server"}}); err != nil {
		t.Error(err)
	}
	if err := checkNotNetwork([]record{{Name: "metrics-server"}, {Name: "flannel"}}); failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 {
		t.Errorf("err = %v", err)
	}
}
