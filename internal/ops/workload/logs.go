package workload

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// This file finds the Ready containers that have begun to repeat an error.

const (
	// A log is read up to tailLines from its end, and for the baseline also up to headBytes from its start.
	tailLines = 500
	headBytes = 64 << 10
	// podsPerWorkload and parallelLogs limit the requests for logs.
	podsPerWorkload = 2
	parallelLogs    = 8
	logTimeout      = 10 * time.Second
	// reconnection is how long a client may keep logging errors after its database is back, and
	// complaintPatience how long the wait for another error lasts after that.
	reconnection      = 5 * time.Second
	complaintPatience = 10 * time.Second
)

func (c *Check) readLog(ctx context.Context, pod *corev1.Pod, options corev1.PodLogOptions) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	options.Timestamps = true
	return c.cluster.Client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, &options).DoRaw(ctx)
}

func tailOf(container string) corev1.PodLogOptions {
	return corev1.PodLogOptions{Container: container, TailLines: new(int64(tailLines))}
}

// eachLog calls read for the running containers of the first pods.
func eachLog(pods []*corev1.Pod, read func(pod *corev1.Pod, container string)) {
	for _, pod := range pods[:min(len(pods), podsPerWorkload)] {
		for _, c := range xslices.Filter(containersOf(pod), container.isRunning) {
			read(pod, c.Name)
		}
	}
}

// hashOf keeps the text of logs out of the stored expectations.
func hashOf(complaint *diagnose.Complaint) string {
	sum := sha256.Sum256([]byte(complaint.Shape))
	return hex.EncodeToString(sum[:6])
}

// readBaselineLogs adds the complaints of the user's workloads to the expectations.
func (c *Check) readBaselineLogs(ctx context.Context) {
	var group errgroup.Group
	group.SetLimit(parallelLogs)
	for _, e := range c.usersServers() {
		e.Complaints = map[string][]string{}
		group.Go(func() error {
			eachLog(e.pods, func(pod *corev1.Pod, container string) {
				text, err := c.readBothEnds(ctx, pod, container)
				if err != nil {
					e.unreadLogs = err
					return
				}
				e.Complaints[container] = append(e.Complaints[container], xslices.Map(diagnose.Complaints(text), hashOf)...)
			})
			return nil
		})
	}
	_ = group.Wait()
}

// readBothEnds includes the start of a log, because a new container is compared with it.
func (c *Check) readBothEnds(ctx context.Context, pod *corev1.Pod, container string) ([]byte, error) {
	tail, err := c.readLog(ctx, pod, tailOf(container))
	if err != nil || bytes.Count(tail, []byte("\n")) < tailLines {
		return tail, err
	}
	head, err := c.readLog(ctx, pod, corev1.PodLogOptions{Container: container, LimitBytes: new(int64(headBytes))})
	return slices.Concat(head, []byte("\n"), tail), err
}

// newComplaint is a complaint that a workload did not log before the change.
type newComplaint struct {
	*diagnose.Complaint
	ref       Ref
	pod       *corev1.Pod
	container string
}

// logFindings is what the logs have shown.
type logFindings struct {
	warnings []Warning
	// unread describes the logs that could not be read after the change.
	unread []Warning
}

func (c *Check) readNewComplaints(ctx context.Context, l look) (found []newComplaint, unread []Warning) {
	complaints := make([][]newComplaint, len(l.standings))
	errs := make([]error, len(l.standings))
	var group errgroup.Group
	group.SetLimit(parallelLogs)
	for i, s := range l.standings {
		if !s.isShort() && c.judge.expected[s.Ref].Complaints != nil {
			group.Go(func() error {
				complaints[i], errs[i] = c.newComplaintsOf(ctx, s)
				return nil
			})
		}
	}
	_ = group.Wait()

	for i, err := range errs {
		if err != nil {
			unread = append(unread, Warning{Ref: l.standings[i].Ref, Text: "its log: " + err.Error()})
		}
	}
	return slices.Concat(complaints...), unread
}

func (c *Check) newComplaintsOf(ctx context.Context, s standing) (found []newComplaint, lastErr error) {
	eachLog(xslices.Filter(s.back, c.judge.isTested), func(pod *corev1.Pod, container string) {
		known, hasBaseline := c.judge.expected[s.Ref].Complaints[container]
		if !hasBaseline {
			return
		}
		text, err := c.readLog(ctx, pod, tailOf(container))
		if err != nil {
			lastErr = err
			return
		}
		for _, complaint := range diagnose.Complaints(text) {
			if !slices.Contains(known, hashOf(complaint)) {
				found = append(found, newComplaint{complaint, s.Ref, pod, container})
			}
		}
	})
	return found, lastErr
}

// lastingComplaints returns a warning for each workload that repeats a new complaint. One that was last logged
// before calm counts unless it has been silent for longer than its own interval. mayContinue is true if waiting
// could show more.
func lastingComplaints(all []newComplaint, calm, now time.Time) (warnings []Warning, mayContinue bool) {
	named, isCertain := map[Ref]bool{}, map[Ref]bool{}
	for _, c := range all {
		hasEnded := !c.Last.After(calm) && now.Sub(c.Last) > c.LongestGap+propagation
		if !c.IsRepeated() || hasEnded {
			continue
		}
		isCertain[c.ref] = isCertain[c.ref] || c.Last.After(calm)
		if !named[c.ref] {
			named[c.ref] = true
			text := fmt.Sprintf("container %s is Ready, but repeats a message that it did not log before (%d times)",
				c.container, c.Times())
			warnings = append(warnings, Warning{Ref: c.ref, Text: text, Line: c.Line, Pod: c.pod})
		}
	}
	isOpen := func(c newComplaint) bool { return !isCertain[c.ref] && now.Sub(c.Last) <= 2*c.LongestGap+propagation }
	return warnings, slices.ContainsFunc(all, isOpen)
}
