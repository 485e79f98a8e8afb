package logdump

import (
	"path"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// maxCauses limits the causes in a summary.
const maxCauses = 50

// finding is a problem that a node shows.
type finding struct {
	diagnose.Cause
	// logged has the times of the log lines that show the problem. A time is zero if it is unknown.
	logged []time.Time
	// redundantWithAPI omits the problem if the API server is up, as it has more detail.
	redundantWithAPI bool
}

// facts returns what was collected. The test began at the last reset or checkpoint, or at e.Since if
// that is later.
func (e *export) facts() diagnose.Facts {
	f := e.api.Facts
	f.NodesFile, f.PodsFile, f.EventsFile, f.TimelineFile = conditions, podObjects, events, timelineFile
	f.Since, f.Now = e.Since, e.api.listed
	f.HasAll = func(resource, namespace string) bool {
		return slices.Contains(e.api.complete, resource) && e.covers(namespace)
	}
	if n, ok := xslices.Find(e.nodes, func(n *nodeExport) bool { return n.hasHistory }); ok {
		f.Since, f.Now = n.since, f.Now.Add(n.history.Ahead)
	}
	for _, n := range e.nodes {
		if n.history.Began.After(f.Since) {
			f.Since = n.history.Began
		}
		f.Logs = append(f.Logs, n.logs...)
		f.Requests = append(f.Requests, xslices.Filter(n.requests, func(r diagnose.Request) bool { return e.covers(r.ObjectRef.Namespace) })...)
		for _, entry := range n.history.Entries {
			if entry.Disruption != nil || entry.Blocked != nil || entry.Exit != nil && e.covers(entry.Exit.Namespace) {
				f.Journal = append(f.Journal, entry)
			}
		}
	}
	return f
}

// causes returns the problems that may explain a failure, most likely first.
func (e *export) causes(f diagnose.Facts) []diagnose.Cause {
	all := diagnose.Causes(f, e.nodeCauses(f.Since))
	isFromKernel := func(c diagnose.Cause) bool { return path.Base(c.File) == kernelFile }
	knowsOOM := slices.ContainsFunc(all, func(c diagnose.Cause) bool { return c.Kind == diagnose.KindOOM && !isFromKernel(c) })
	stopped := map[string]bool{}
	for _, c := range all {
		stopped[c.Node] = stopped[c.Node] || c.Kind == diagnose.KindNodeStopped
	}
	all = slices.DeleteFunc(all, func(c diagnose.Cause) bool {
		return isFromKernel(c) && knowsOOM || c.Kind == diagnose.KindNotReady && stopped[c.Node]
	})
	return all[:min(len(all), maxCauses)]
}

// nodeCauses returns the problems that the nodes show since a time.
func (e *export) nodeCauses(since time.Time) []diagnose.Cause {
	var causes []diagnose.Cause
	for _, f := range e.findings {
		f.Times = len(xslices.Filter(f.logged, func(at time.Time) bool { return at.IsZero() || !at.Before(since) }))
		isOld := len(f.logged) > 0 && f.Times == 0
		isRedundant := f.redundantWithAPI && e.api.answers
		if !isOld && !isRedundant {
			causes = append(causes, f.Cause)
		}
	}
	if e.api.answers {
		return causes
	}
	for _, n := range e.nodes {
		causes = append(causes, n.containerCauses()...)
		if n.asked && n.Role == string(nodespec.RoleControlPlane) {
			causes = append(causes, n.controlPlaneCauses()...)
		}
	}
	return causes
}

// containerCauses returns the problems reported by a node's container runtime.
func (n *nodeExport) containerCauses() []diagnose.Cause {
	last := map[string]container{}
	for _, c := range n.containers {
		if before, ok := last[c.key()]; !ok || before.Attempt < c.Attempt {
			last[c.key()] = c
		}
	}
	var causes []diagnose.Cause
	for _, s := range n.containers {
		c := diagnose.Cause{Node: n.Name, Object: s.key(), Place: diagnose.Place{File: n.file(containersFile), Find: s.ID}}
		switch {
		case s.State != exited || s.ExitCode == 0:
		case s.Reason == diagnose.ReasonOOM:
			causes = append(causes, diagnose.OutOfMemory(c, last[s.key()].Attempt, s.ExitCode))
		case s.ID == last[s.key()].ID && s.Attempt > 0:
			causes = append(causes, diagnose.CrashLoop(c, s.Attempt, s.ExitCode))
		}
	}
	return causes
}

// controlPlane lists the containers that must run for a control plane node to serve the API.
var controlPlane = []string{"etcd", "kube-apiserver"}

// controlPlaneCauses returns a cause for each container of controlPlane that is not running.
func (n *nodeExport) controlPlaneCauses() []diagnose.Cause {
	var causes []diagnose.Cause
	for _, name := range controlPlane {
		runs := slices.ContainsFunc(n.containers, func(c container) bool {
			return c.Namespace == "kube-system" && c.Name == name && c.State == running
		})
		if !runs {
			causes = append(causes, diagnose.Cause{
				Kind: diagnose.KindControlPlane, Node: n.Name, Object: name, Text: name + " is not running",
				Place: diagnose.Place{File: n.file(containersFile)},
			})
		}
	}
	return causes
}
