package reset

import (
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// This file separates the status that clients write from the status that Kubernetes computes.

// computedStatus lists the kinds whose status Kubernetes derives from the running pods and nodes,
// with the conditions that it sets. Clients can add other conditions, and extended resources.
var computedStatus = map[string][]string{
	pods: {
		"AllContainersRestarting", "ContainersReady", "DisruptionTarget", "Initialized", "PodReadyToStartContainers",
		"PodResizeInProgress", "PodResizePending", "PodScheduled", "Ready",
	},
	nodes:                       {"DiskPressure", "MemoryPressure", "NetworkUnavailable", "PIDPressure", "Ready"},
	apiServices:                 {"Available"},
	"controllers/":              {"ReplicaFailure"},
	"cronjobs/":                 nil,
	"daemonsets/":               nil,
	"deployments/":              {"Available", "Progressing", "ReplicaFailure"},
	"flowschemas/":              {"Dangling"},
	"horizontalpodautoscalers/": {"AbleToScale", "ScaledToZero", "ScalingActive", "ScalingLimited"},
	jobs:                        {"Complete", "Failed", "FailureTarget", "SuccessCriteriaMet", "Suspended"},
	"poddisruptionbudgets/":     {"DisruptionAllowed"},
	"replicasets/":              {"ReplicaFailure"},
	quotas:                      nil,
	"statefulsets/":             nil,
}

// ongoingStatus lists those kinds whose computed status a reset never restores. It describes the
// present, or in a CronJob prevents a second run.
var ongoingStatus = []string{pods, nodes, apiServices, "cronjobs/", "flowschemas/"}

// resourceLists are the fields of a node's status that can hold extended resources.
var resourceLists = []string{"allocatable", "capacity"}

func (o *object) computedConditions() (types []string, statusIsComputed bool) {
	resource, _, _ := strings.Cut(o.key, "/")
	types, statusIsComputed = computedStatus[resource+"/"]
	return types, statusIsComputed
}

func (o *object) hasComputedStatus() bool {
	_, computed := o.computedConditions()
	return computed
}

// status returns a copy of the object's status.
func (o *object) status() map[string]any {
	status, _ := runtime.DeepCopyJSONValue(o.fields().Object["status"]).(map[string]any)
	if status == nil {
		return map[string]any{}
	}
	return status
}

// splitStatus returns the part of a status that Kubernetes computes, and the part that clients wrote.
func (o *object) splitStatus() (computed, written map[string]any) {
	conditionTypes, isComputed := o.computedConditions()
	if !isComputed {
		return map[string]any{}, o.status()
	}
	computed, written = o.status(), map[string]any{}

	conditions, _ := computed["conditions"].([]any)
	delete(computed, "conditions")
	for _, c := range conditions {
		fields, _ := c.(map[string]any)
		conditionType, _ := fields["type"].(string)
		if slices.Contains(conditionTypes, conditionType) {
			addCondition(computed, c)
		} else {
			addCondition(written, c)
		}
	}
	for _, list := range resourceLists {
		resources, _ := computed[list].(map[string]any)
		for name, quantity := range resources {
			if strings.Contains(name, "/") {
				_ = unstructured.SetNestedField(written, quantity, list, name) // written has only maps here
				delete(resources, name)
			}
		}
	}
	return computed, written
}

func addCondition(status map[string]any, condition any) {
	conditions, _ := status["conditions"].([]any)
	status["conditions"] = append(conditions, condition)
}

// withWrittenStatus returns a computed status, with the part that clients wrote in saved.
func withWrittenStatus(computed map[string]any, saved *object) map[string]any {
	_, written := saved.splitStatus()
	conditions, _ := written["conditions"].([]any)
	for _, c := range conditions {
		addCondition(computed, c)
	}
	for _, list := range resourceLists {
		extended, _ := written[list].(map[string]any)
		resources, ok := computed[list].(map[string]any)
		if ok {
			maps.Copy(resources, extended)
		}
	}
	return computed
}

// changedStatus returns the paths at which the statuses that clients wrote differ. It ignores
// timestamps, which controllers update without any other change.
func changedStatus(saved, live *object) []string {
	_, before := saved.splitStatus()
	_, after := live.splitStatus()
	dropTimestamps(before)
	dropTimestamps(after)
	return changedFields("status.", before, after)
}

func dropTimestamps(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			dropTimestamps(item)
		}
	case map[string]any:
		for key, field := range value {
			text, _ := field.(string)
			if _, err := time.Parse(time.RFC3339, text); err == nil || field == nil {
				delete(value, key)
			}
			dropTimestamps(field)
		}
	}
}
