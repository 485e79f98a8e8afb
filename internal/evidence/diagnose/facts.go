package diagnose

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// Facts is what was collected from a cluster. All times are on the nodes' clock.
type Facts struct {
	// Since is when the test began, or zero. Now is when the facts were collected.
	Since, Now time.Time
	Nodes      []corev1.Node
	// Objects, Pods and Events include the deleted ones. Objects also has the pods. A deleted pod is as
	// it was before its deletion, but has a deletion timestamp.
	Objects  []Object
	Pods     []corev1.Pod
	Events   []corev1.Event
	Requests []Request
	Logs     []*Log
	// Journal has the entries of all nodes.
	Journal []history.Entry
	// HasAllPods is false if the pods could not be listed. HasAll, if set, tells the same for a resource, such
	// as "deployments.apps", in a namespace. Only then is an object that was not collected known not to exist.
	HasAllPods bool
	HasAll     func(resource, namespace string) bool
	// These are the exported files that show the nodes, the existing pods, the events and the timeline.
	NodesFile, PodsFile, EventsFile, TimelineFile string
}

// tier orders causes by whose they are.
type tier int

const (
	clusterTier tier = iota + 1
	// preparedTier is for the user's workloads that existed before the test, such as an operator.
	preparedTier
	// systemTier is for the workloads that kluster or kubeadm installed.
	systemTier
	testTier
)

// view is Facts with indexes.
type view struct {
	Facts
	tiers
	// from is Since with the precision of the API's timestamps.
	from        time.Time
	disruptions []disruption
	exits       []exit
	pods        map[types.UID]*corev1.Pod
	// deleted has the objects whose deletion has begun, by name.
	deleted map[string][]Object
	// stuck has the names of the objects that a finalizer has held up, and of their namespaces.
	stuck map[string]bool
	// podWarnings has the warnings of the kubelet and the scheduler about each pod, oldest first.
	podWarnings map[types.UID][]*corev1.Event
}

func newView(f Facts) *view {
	v := &view{
		Facts: f, from: f.Since.Truncate(time.Second), disruptions: disruptionsOf(f.Journal),
		pods: map[types.UID]*corev1.Pod{}, deleted: map[string][]Object{}, stuck: map[string]bool{},
	}
	for i := range f.Pods {
		v.pods[f.Pods[i].UID] = &f.Pods[i]
	}
	for _, o := range f.Objects {
		if !o.Deleted.IsZero() {
			v.deleted[o.Name] = append(v.deleted[o.Name], o)
		}
		if o.isHeldUp(f.Now) {
			v.stuck[o.Name], v.stuck[o.Namespace] = true, true
		}
	}
	v.tiers = tiersOf(f.Objects, v.from)
	v.podWarnings = v.warningsByPod()
	v.exits = v.exitsOfTest()
	return v
}

// isOld reports whether an object existed before the test.
func (v *view) isOld(o Object) bool { return o.Created.Before(v.from) }

var podKinds = []string{"Pod", "ReplicaSet", "Deployment", "DaemonSet", "StatefulSet", "Job", "CronJob"}

// isWorkload reports whether o is the top of a chain of built-in controllers. The names of its pods start with its own.
func (o Object) isWorkload() bool {
	return slices.Contains(podKinds, o.Kind) && !slices.Contains(podKinds, o.Controller)
}

// tiers has the tier of each workload, by NAMESPACE/NAME.
type tiers map[string]tier

// tiersOf returns the tiers for a test that began at a time.
func tiersOf(objects []Object, from time.Time) tiers {
	all := tiers{}
	for _, o := range objects {
		key := o.Namespace + "/" + o.Name
		switch {
		case !o.isWorkload():
		case o.isSystem:
			all[key] = systemTier
		case o.Created.Before(from):
			all[key] = preparedTier
		case all[key] == 0: // a workload that the test created again keeps its tier
			all[key] = testTier
		}
	}
	return all
}

// tierOfName returns the tier of a workload, or of an object that is named after one, such as its pod.
func (all tiers) tierOfName(namespace, name string) tier {
	for {
		if t, ok := all[namespace+"/"+name]; ok {
			return t
		}
		end := strings.LastIndexByte(name, '-')
		if end < 0 {
			break
		}
		name = name[:end]
	}
	// No workload is known while the API server is down, and the control plane logs errors then.
	if namespace == metav1.NamespaceSystem {
		return systemTier
	}
	return testTier
}

// UsersPods returns a function that reports whether a pod belongs to one of the user's workloads.
func UsersPods(objects []Object) func(namespace, pod string) bool {
	all := tiersOf(objects, time.Time{})
	return func(namespace, pod string) bool { return all.tierOfName(namespace, pod) != systemTier }
}

// aftermath is how long controllers keep acting on an object that is gone.
const aftermath = 10 * time.Second

// isBeingDeleted reports whether an object's deletion was certainly under way at a time, or had ended
// within slack. The deletion began within the second after its timestamp.
func (o Object) isBeingDeleted(at time.Time, slack time.Duration) bool {
	return !at.Before(o.Deleted.Add(time.Second)) && (o.Gone.IsZero() || at.Before(o.Gone.Add(slack)))
}

// isTerminating reports whether a namespace was being deleted at a time. The slack is short, because
// the next spec may create it again.
func (v *view) isTerminating(namespace string, at time.Time) bool {
	return slices.ContainsFunc(v.deleted[namespace], func(o Object) bool { return o.Kind == "Namespace" && o.isBeingDeleted(at, 2*time.Second) })
}

// isTeardown reports whether a message is about the removal of the test's own objects: it names a
// terminating namespace, or misses an object that was just deleted. If the removal is stuck, the
// message may say why.
func (v *view) isTeardown(message string, at time.Time) bool {
	words := strings.FieldsFunc(message, isNotInName)
	if slices.ContainsFunc(words, func(word string) bool { return v.stuck[word] && len(v.deleted[word]) > 0 }) {
		return false
	}
	if strings.Contains(message, "because it is being terminated") {
		return true
	}
	isMissing := strings.Contains(message, "not found")
	wasJustDeleted := func(o Object) bool { return !v.isOld(o) && o.isBeingDeleted(at.Add(time.Second), aftermath) }
	for _, word := range words {
		if v.isTerminating(word, at) || isMissing && slices.ContainsFunc(v.deleted[word], wasJustDeleted) {
			return true
		}
	}
	return false
}

func isNotInName(r rune) bool {
	return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' && r != '.'
}

// isRace reports whether a message is one that correct controllers get and retry, because their caches
// lag behind the API server.
func isRace(message string) bool {
	return containsAny(message, "Operation cannot be fulfilled", "the object has been modified", "already exists",
		"informer cache is out of date", `serviceaccount "default" not found`,
		"wrong reference; cleaning up", "leaked: cleaning up", "not allocated; repairing") // the API server's address checks
}

// persistent is how often a race must repeat for one object before it counts.
const persistent = 10
