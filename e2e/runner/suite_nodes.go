package runner

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/event"
)

// Failures outside the specs are recorded like specs that are not in the plan. No rerun can select them, so they last.

// wholeSuite is the name of a failure that belongs to no node, such as an exit status that TestMain sets.
const wholeSuite = "[Suite]"

// recordSuiteNodes records the failures of nodes such as BeforeSuite and ReportAfterSuite.
func (s *results) recordSuiteNodes(ctx context.Context, nodes []types.SpecReport) {
	slices.SortStableFunc(nodes, func(a, b types.SpecReport) int { return a.ParallelProcess - b.ParallelProcess })
	if slices.ContainsFunc(nodes, isSetupCutOff) {
		return // no spec has run, and other nodes fail only for lack of the setup
	}
	for _, node := range nodes {
		e := endOf(node, suiteNodeName(node))
		switch {
		case isCutOff(node):
			s.recorded[e.Spec] = stateInterrupted
		case !Failed(e.State):
		case s.recorded[e.Spec] == "":
			s.record(ctx, e)
		default: // it has failed in another process too
			s.store(s.withoutSecrets(e))
		}
	}
}

// suiteNodeName returns the name that the node has in Ginkgo's JUnit report.
func suiteNodeName(node types.SpecReport) string {
	return strings.TrimSpace("[" + node.LeafNodeType.String() + "] " + node.LeafNodeText)
}

func isSetupCutOff(node types.SpecReport) bool {
	isSetup := node.LeafNodeType.Is(types.NodeTypeBeforeSuite | types.NodeTypeSynchronizedBeforeSuite | types.NodeTypeReportBeforeSuite)
	return isSetup && isCutOff(node)
}

// isCutOff reports whether an interrupt or the run's time limit has ended a node.
func isCutOff(node types.SpecReport) bool {
	return entry{Event: endOf(node, "")}.attemptState() == stateInterrupted
}

// recordSuiteFailure records that the test binary has failed after all of its specs had ended.
func (s *results) recordSuiteFailure(ctx context.Context, cause error) {
	s.record(ctx, event.Event{
		Time: time.Now(), Kind: event.End, Proc: 1, Spec: wholeSuite,
		State: types.SpecStateFailed.String(), Message: cause.Error(), Output: s.lastOutput(),
	})
}
