package addon

import (
	"testing"

	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// TestAddonRequiresOCIRuntime checks that an add-on is rejected if its RuntimeClass is missing.
func TestAddonRequiresOCIRuntime(t *testing.T) {
	class := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "gvisor"}, Handler: "runsc"}
	j := &Job{All: []addonspec.Addon{{Name: "traefik"}, {Name: "gvisor", OCIRuntime: "runsc"}}}
	if err := j.checkRuntime(t.Context(), fake.NewClientset(class)); err != nil {
		t.Error(err)
	}
	if err := j.checkRuntime(t.Context(), fake.NewClientset()); failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 {
		t.Errorf("without gVisor: err = %v", err)
	}
}
