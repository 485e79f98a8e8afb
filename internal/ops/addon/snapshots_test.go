package addon

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestSnapshotsBlockUninstall(t *testing.T) {
	client := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), object("snapshot.storage.k8s.io/v1", "VolumeSnapshot", "s"))
	check := func(name string) error { return checkNoSnapshots(t.Context(), client, []record{{Name: name}}) }
	if err := check(snapshotController); failure.Code(err) != failure.CodeHost {
		t.Errorf("with a snapshot: got %v, want a precondition error", err)
	}
	if err := check("traefik"); err != nil {
		t.Errorf("another add-on: %v", err)
	}

	if err := client.Resource(volumeSnapshots).Delete(t.Context(), "s", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := check(snapshotController); err != nil {
		t.Errorf("without snapshots: %v", err)
	}

	client.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewNotFound(volumeSnapshots.GroupResource(), "")
	})
	if err := check(snapshotController); err != nil {
		t.Errorf("without the CRD: %v", err)
	}
}
