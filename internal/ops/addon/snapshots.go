package addon

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const snapshotController = "snapshot-controller"

var volumeSnapshots = schema.GroupVersionResource{Group: "snapshot.storage.k8s.io", Version: "v1", Resource: "volumesnapshots"}

// checkNoSnapshots refuses to uninstall the snapshot controller while VolumeSnapshots exist. Only
// the controller removes their finalizers, so deleting the CRDs would never finish.
func checkNoSnapshots(ctx context.Context, client dynamic.Interface, selected []record) error {
	if !slices.ContainsFunc(selected, func(r record) bool { return r.Name == snapshotController }) {
		return nil
	}
	var first string
	err := apicall.Persist(ctx, "listing VolumeSnapshots", func(ctx context.Context) error {
		list, err := client.Resource(volumeSnapshots).List(ctx, metav1.ListOptions{Limit: 1})
		if err == nil && len(list.Items) > 0 {
			first = list.Items[0].GetNamespace() + "/" + list.Items[0].GetName()
		}
		return apicall.Ignore(err, apierrors.IsNotFound) // an incomplete install may have no CRDs
	})
	if err != nil || first == "" {
		return err
	}
	return cluster.PreconditionError(fmt.Errorf("add-on %q is in use by VolumeSnapshot %s", snapshotController, first),
		"delete all VolumeSnapshots first; to list them, run: kubectl get volumesnapshots -A")
}
