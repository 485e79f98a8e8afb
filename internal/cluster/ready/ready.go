// Package ready defines when a cluster is ready, as a list of conditions, and has the one loop that waits for them.
//
// The conditions come from the cluster's configuration, for the machines that run. A command that has run Survey
// before its first change does not wait for those that were not met then. Waiting changes nothing:
// ReleaseLeases and SpreadDNS are separate actions.
package ready

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// Kind names what a condition is about. It is part of stored formats and of JSON output.
type Kind string

// The values of Kind.
const (
	KindMachine   Kind = "machine"
	KindAPI       Kind = "api"
	KindNode      Kind = "node"
	KindKubelet   Kind = "kubelet"
	KindLogs      Kind = "logs"
	KindLeader    Kind = "leader"
	KindDNS       Kind = "dns"
	KindServices  Kind = "services"
	KindWorkload  Kind = "workload"
	KindAdmission Kind = "admission"
)

// Condition is something that is true of a ready cluster.
type Condition struct {
	Kind Kind
	// Subject is the node or component, if there is one.
	Subject string
	// Check returns an error that says what is missing.
	Check func(context.Context) error
	// Limit is the timeout of one check, if it needs more than that of one request.
	Limit time.Duration
}

// Problem is a condition that is not met.
type Problem struct {
	// Kind is the condition that is not met.
	Kind Kind `json:"condition"`
	// Subject is the node, component or workload. It is empty if the problem concerns the whole cluster.
	Subject string `json:"subject,omitempty"`
	// Reason says what is missing.
	Reason string `json:"reason"`
	// Hints lists what may help.
	Hints []string `json:"hints,omitempty"`
}

// Problems is a list of conditions that are not met.
type Problems []Problem

// Has reports whether there is a problem of a kind with the subject, or with the whole cluster.
func (all Problems) Has(kind Kind, subject string) bool {
	return slices.ContainsFunc(all, func(p Problem) bool { return p.Kind == kind && (p.Subject == subject || p.Subject == "") })
}

// String lists the first few reasons.
func (all Problems) String() string {
	const most = 3
	reasons := xslices.Distinct(xslices.Map(all, func(p Problem) string { return p.Reason }))
	if len(reasons) > most {
		reasons = append(reasons[:most], fmt.Sprintf("and %d more", len(reasons)-most))
	}
	return strings.Join(reasons, "; ")
}

// Err returns an error with the reasons and hints that wraps cause, or nil if there is no problem.
func (all Problems) Err(cause error) error {
	if len(all) == 0 {
		return nil
	}
	var hints []failure.Option
	for _, p := range all {
		for _, hint := range p.Hints {
			hints = append(hints, failure.Hint("%s", hint))
		}
	}
	return failure.With(fmt.Errorf("%w: %s", cause, all), hints...)
}

// Check checks all conditions once, at the same time.
func Check(ctx context.Context, conditions ...Condition) Problems {
	results := xslices.ParallelMap(conditions, func(c Condition) error {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Limit, apicall.RequestTimeout))
		defer cancel()
		return c.Check(ctx)
	})

	var problems Problems
	for i, err := range results {
		if err != nil {
			c := conditions[i]
			problems = append(problems, Problem{Kind: c.Kind, Subject: c.Subject, Reason: err.Error(), Hints: failure.Hints(err)})
		}
	}
	return problems
}

// Wait checks each condition until it has been met once, and returns those that are left when ctx ends. If ctx
// has already timed out, it still checks them once.
func Wait(ctx context.Context, step status.Step, conditions ...Condition) Problems {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return Check(context.WithoutCancel(ctx), conditions...)
	}

	var problems Problems
	pace := wait.Doubling(apicall.PollEvery/2, 2*apicall.PollEvery)
	for {
		found := Check(ctx, conditions...)
		if ctx.Err() != nil && problems != nil { // the deadline itself explains nothing
			return xslices.Filter(problems, func(p Problem) bool { return found.Has(p.Kind, p.Subject) })
		}
		problems = found
		conditions = xslices.Filter(conditions, problems.includes)
		step.Detail(problems.String())
		if len(problems) == 0 || ctx.Err() != nil || !pace.For(ctx) {
			return problems
		}
	}
}

func (all Problems) includes(c Condition) bool { return all.Has(c.Kind, c.Subject) }

// Await is Wait, for a step that fails unless all conditions are met.
func Await(ctx context.Context, step status.Step, conditions ...Condition) error {
	problems := Wait(ctx, step, conditions...)
	return problems.Err(context.Cause(ctx))
}

// Steady returns a condition that is met once all of the given ones have been met for a period without a break.
func Steady(kind Kind, period time.Duration, conditions ...Condition) Condition {
	since := time.Now()
	return Condition{Kind: kind, Check: func(ctx context.Context) error {
		if problems := Check(ctx, conditions...); len(problems) > 0 {
			since = time.Now()
			return errors.New(problems.String())
		}
		if time.Since(since) < period {
			return errors.New("the cluster has only just recovered")
		}
		return nil
	}}
}
