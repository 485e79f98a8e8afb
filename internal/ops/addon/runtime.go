package addon

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// checkRuntime fails if an add-on requires an OCI runtime that has no RuntimeClass in the cluster.
func (j *Job) checkRuntime(ctx context.Context, client kubernetes.Interface) error {
	for _, a := range j.All {
		if a.OCIRuntime == "" {
			continue
		}
		oci, err := cri.GetOCI(a.OCIRuntime)
		if err != nil {
			return err
		}
		found := false
		err = apicall.Persist(ctx, "getting RuntimeClass "+oci.Class(), func(ctx context.Context) error {
			_, err := client.NodeV1().RuntimeClasses().Get(ctx, oci.Class(), metav1.GetOptions{})
			found = err == nil
			return apicall.Ignore(err, apierrors.IsNotFound)
		})
		if err != nil {
			return err
		}
		if !found {
			return cluster.PreconditionError(fmt.Errorf("%s requires the OCI runtime %s, which is not installed on any node; nothing was changed", a.Name, oci.Name),
				"create a new cluster with it: kluster create --oci-runtime %s", oci.Name)
		}
	}
	return nil
}
