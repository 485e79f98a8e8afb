// Package readiness decides whether an object is ready.
package readiness

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Check returns why an object is not ready ("" if it is), and whether the failure is permanent.
type Check func(*unstructured.Unstructured) (why string, failed bool)

// BuiltIn holds the checks for the built-in kinds that an installation waits for. kstatus would accept
// a running Job, an unavailable APIService, and any StatefulSet with the OnDelete strategy.
var BuiltIn = map[string]Check{
	"CustomResourceDefinition": hasCondition("Established"),
	"APIService":               hasCondition("Available"),
	"Deployment":               checkDeployment,
	"StatefulSet":              checkStatefulSet,
	"DaemonSet":                checkDaemonSet,
	"Job":                      checkJob,
	"Pod":                      checkPod,
}

// ByConvention is the Check for any kind, by kstatus's conventions.
func ByConvention(o *unstructured.Unstructured) (why string, failed bool) {
	result, err := kstatus.Compute(o)
	if err != nil || result.Status == kstatus.CurrentStatus { // an error means that the status follows no convention
		return "", false
	}
	return cmp.Or(result.Message, result.Status.String()), result.Status == kstatus.FailedStatus
}

func hasCondition(kind string) Check {
	return func(o *unstructured.Unstructured) (string, bool) {
		if _, met := condition(o, kind, "True"); met {
			return "", false
		}
		reason, _ := condition(o, kind, "False")
		return cmp.Or(reason, "not "+kind+" yet"), false
	}
}

func checkStatefulSet(o *unstructured.Unstructured) (string, bool) {
	return checkCounts(o, replicas(o), "updatedReplicas", "readyReplicas"), false
}

func checkDaemonSet(o *unstructured.Unstructured) (string, bool) {
	return checkCounts(o, count(o, "desiredNumberScheduled"), "updatedNumberScheduled", "numberAvailable"), false
}

func checkDeployment(o *unstructured.Unstructured) (string, bool) {
	if paused, _, _ := unstructured.NestedBool(o.Object, "spec", "paused"); paused {
		return "", false
	}
	why := checkCounts(o, replicas(o), "updatedReplicas", "availableReplicas")
	if why == "" && count(o, "replicas") > count(o, "updatedReplicas") {
		why = "old replicas are still running"
	}
	reason, _ := condition(o, "Progressing", "False")
	if why != "" && count(o, "observedGeneration") >= o.GetGeneration() && strings.HasPrefix(reason, "ProgressDeadlineExceeded") {
		return reason, true
	}
	return why, false
}

func checkJob(o *unstructured.Unstructured) (string, bool) {
	if reason, failed := condition(o, "Failed", "True"); failed {
		return cmp.Or(reason, "Failed"), true
	}
	_, complete := condition(o, "Complete", "True")
	if _, suspended := condition(o, "Suspended", "True"); complete || suspended {
		return "", false
	}
	return "not complete yet", false
}

func checkPod(o *unstructured.Unstructured) (string, bool) {
	phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
	if _, ready := condition(o, "Ready", "True"); ready || phase == "Succeeded" {
		return "", false
	}
	return "phase " + phase, phase == "Failed"
}

// condition reports whether a condition has the given status, and returns its reason and message.
func condition(o *unstructured.Unstructured, kind, status string) (string, bool) {
	list, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, one := range list {
		if c, _ := one.(map[string]any); c["type"] == kind && c["status"] == status {
			reason, _ := c["reason"].(string)
			message, _ := c["message"].(string)
			return strings.Trim(reason+": "+message, ": "), true
		}
	}
	return "", false
}

func checkCounts(o *unstructured.Unstructured, want int64, fields ...string) string {
	if count(o, "observedGeneration") < o.GetGeneration() {
		return "not observed by its controller yet"
	}
	for _, field := range fields {
		if have := count(o, field); have < want {
			return fmt.Sprintf("%s %d of %d", field, have, want)
		}
	}
	return ""
}

func replicas(o *unstructured.Unstructured) int64 {
	if n, set, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); set {
		return n
	}
	return 1
}

func count(o *unstructured.Unstructured, field string) int64 {
	n, _, _ := unstructured.NestedInt64(o.Object, "status", field)
	return n
}

// complaints maps the conditions by which controllers commonly report a problem to the status that does so.
var complaints = map[string]string{
	"Ready": "False", "Available": "False", "Established": "False", "Synced": "False",
	"Accepted": "False", "Programmed": "False", "Degraded": "True", "Failed": "True",
}

// Complaint returns what an object's own status says is wrong, or "". since is when that began, or
// zero if the failure is permanent.
func Complaint(o *unstructured.Unstructured) (why string, since time.Time) {
	check, isBuiltIn := BuiltIn[o.GetKind()]
	if !isBuiltIn {
		check = ByConvention
	}
	if why, failed := check(o); failed {
		return why, since
	}
	var typed struct {
		Status struct {
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &typed) // the status may follow no convention
	for _, c := range typed.Status.Conditions {
		if bad, isKnown := complaints[c.Type]; isKnown && bad == string(c.Status) {
			why = strings.Join(xslices.Distinct([]string{c.Type + " is " + bad, c.Reason, c.Message}), ": ")
			return why, cmp.Or(c.LastTransitionTime, o.GetCreationTimestamp()).Time
		}
	}
	return "", since
}
