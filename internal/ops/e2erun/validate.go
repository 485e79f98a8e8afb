package e2erun

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// validate rejects options that cannot work or would have no effect, before anything is built.
func (r *run) validate(context.Context, status.Step) error {
	if r.suite.Program == plan.Package && r.opt.Source != "" {
		return usageError(errors.New("--source: applies only to Kubernetes test binaries, not to Go packages"), "remove --source")
	}
	if !r.suite.Program.IsKubernetes() && r.opt.TestBinary.String() != "" {
		return usageError(fmt.Errorf("--test-binary: suite %s does not use e2e.test", r.suite.Name), "remove --test-binary, or use --suite all")
	}
	if err := r.validateNodeSuite(); err != nil {
		return err
	}
	if r.suite.OneNode && (len(r.opt.Create) == 0 || len(r.opt.Create[0].Nodes) != 1) {
		return usageError(fmt.Errorf("suite %s requires a dedicated single-node cluster", r.suite.Name), "use --create without --workers and --control-planes")
	}
	for _, cfg := range r.opt.Create {
		if free := schedulable(cfg); free < r.suite.Nodes {
			return usageError(fmt.Errorf("suite %s needs %s, but cluster %s would have %d", r.suite.Name, status.Count(r.suite.Nodes, "schedulable node"), cfg.Name, free),
				fmt.Sprintf("add workers: --workers %d", r.suite.Nodes))
		}
	}
	return nil
}

// validateNodeSuite rejects the settings that would not reach a suite with its own Kubernetes.
func (r *run) validateNodeSuite() error {
	if r.suite.Program != plan.Node {
		return nil
	}
	if r.opt.KeepFailed {
		return usageError(fmt.Errorf("--keep-failed: suite %s replaces the cluster that a snapshot would save", r.suite.Name), "remove --keep-failed")
	}
	if variable := redirection(nil); variable != "" {
		return usageError(fmt.Errorf("%s does not reach suite %s, which runs in a node", variable, r.suite.Name),
			"unset it, and add registry mirrors to the cluster's --config")
	}
	return nil
}

// firstSupported is the first Kubernetes version whose e2e.test uses Ginkgo 2.
const firstSupported = "v1.25"

// checkVersion rejects a version on which kluster cannot run the suite, before its test binary is built.
func (r *run) checkVersion(context.Context, status.Step) error {
	isBefore := func(minor string) bool { return semver.Compare(semver.MajorMinor(r.specsVersion()), minor) < 0 }
	if r.suite.Since != "" && isBefore(r.suite.Since) {
		return usageError(fmt.Errorf("suite %s does not run on Kubernetes %s", r.suite.Name, r.specsVersion()),
			"use Kubernetes "+r.suite.Since+" or later")
	}
	if !r.suite.Program.IsKubernetes() || !isBefore(firstSupported) {
		return nil
	}
	err := fmt.Errorf("cannot run suite %s on Kubernetes %s: its e2e.test uses Ginkgo 1, "+
		"which lacks the JSON reports that kluster plans and records runs with", r.suite.Name, r.specsVersion())
	return usageError(err, "use Kubernetes "+firstSupported+" or later, or run your own suite: kluster e2e run DIR")
}

// schedulable returns the number of nodes that would accept a pod without tolerations.
func schedulable(cfg *clusterconfig.Cluster) int {
	return len(xslices.Filter(cfg.Nodes, func(n clusterconfig.Node) bool { return !slices.ContainsFunc(n.Taints, repelsPods) }))
}

func repelsPods(t clusterconfig.Taint) bool {
	return t.Effect == string(corev1.TaintEffectNoSchedule) || t.Effect == string(corev1.TaintEffectNoExecute)
}
