package diagnose

import (
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// complaintOf leaves out the kinds whose problems have more exact causes.
func complaintOf(o *unstructured.Unstructured) (why string, since time.Time) {
	if o.GetAPIVersion() == "v1" || o.Object["status"] == nil {
		return "", since
	}
	if o.GetDeletionTimestamp() != nil { // or it would only count as terminating
		o = o.DeepCopy()
		o.SetDeletionTimestamp(nil)
	}
	why, since = readiness.Complaint(o)
	if o.GetKind() == "Deployment" && !since.IsZero() { // it waits for its pods
		return "", since
	}
	return why, since
}

// failingObjects reports the objects whose own status says that they are failing. It omits a workload
// if one of the other causes is about its pods.
func failingObjects(v *view, others []Cause) []Cause {
	var causes []Cause
	for _, o := range v.Objects {
		if o.complaint == "" || !o.hasLasted(v, o.complainsSince) {
			continue
		}
		c := o.cause(KindStatus, "reports: "+quote(o.complaint))
		c.message = encode.OneLine(o.complaint)
		isAboutPod := func(other Cause) bool { return strings.HasPrefix(other.Object, c.Object+"-") }
		if !o.isWorkload() || !slices.ContainsFunc(others, isAboutPod) {
			causes = append(causes, c)
		}
	}
	return causes
}
