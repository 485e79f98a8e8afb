package logdump

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/spec/history"
)

const deletedDir = apiDir + "/deleted"

// deletions returns the deletions that the control planes have recorded, each once and newest first.
func (e *export) deletions() []history.Entry {
	byID := map[string]history.Entry{}
	for _, n := range e.nodes {
		for _, entry := range n.deleted {
			if d := entry.Deleted; d != nil {
				byID[fmt.Sprint(d.Revision, d.Key)] = entry
			}
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b history.Entry) int {
		return cmp.Or(cmp.Compare(b.Deleted.Revision, a.Deleted.Revision), cmp.Compare(a.Deleted.Key, b.Deleted.Key))
	})
}

// deletedObjects exports the last states of the deleted objects, and adds them to the facts.
func (e *export) deletedObjects() {
	byFile := map[string][]unstructured.Unstructured{}
	omitted := map[string]int{}
	var unreadable []string
	for _, entry := range e.deletions() {
		object, err := inventory.Decode(entry.Deleted.Value)
		if err != nil {
			unreadable = append(unreadable, entry.Deleted.Key)
			continue
		}
		if !e.covers(object.GetNamespace()) {
			continue
		}
		object.SetDeletionTimestamp(&metav1.Time{Time: entry.Deleted.Requested})
		object.SetDeletionGracePeriodSeconds(nil)
		file := path.Join(deletedDir, inventory.ResourceName(object)+".yaml")
		e.addDeleted(object, file, entry.Time.Time())
		switch {
		case isCore(object, "Event"): // listed with the other events
		case len(byFile[file]) < inventory.MaxObjects:
			byFile[file] = append(byFile[file], *object)
		default:
			omitted[file]++
		}
	}
	if len(unreadable) > 0 {
		e.miss(deletedDir, fmt.Errorf("%d object(s) are encrypted in etcd or unreadable, including %s", len(unreadable), unreadable[0]))
	}
	for _, file := range slices.Sorted(maps.Keys(byFile)) {
		if omitted[file] > 0 {
			e.miss(file, fmt.Errorf("the %d oldest objects were omitted (the limit is %d)", omitted[file], inventory.MaxObjects))
		}
		text, err := inventory.YAML(byFile[file])
		e.miss(file, err)
		e.api.lists[file] = text
	}
}

func isCore(object *unstructured.Unstructured, kind string) bool {
	return object.GetAPIVersion() == "v1" && object.GetKind() == kind
}

func (e *export) addDeleted(object *unstructured.Unstructured, file string, gone time.Time) {
	convert := runtime.DefaultUnstructuredConverter.FromUnstructured
	f := &e.api.Facts
	if isCore(object, "Event") {
		var event corev1.Event
		e.miss(events, convert(object.Object, &event))
		f.Events = append(f.Events, event)
		return
	}
	described := diagnose.ObjectOf(object, file)
	described.Gone = gone
	f.Objects = append(f.Objects, described)
	if isCore(object, "Pod") {
		var pod corev1.Pod
		e.miss(file, convert(object.Object, &pod))
		f.Pods = append(f.Pods, pod)
	}
}
