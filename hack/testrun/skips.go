package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// allowedSkip describes tests that may skip themselves.
type allowedSkip struct {
	// packages and message are regular expressions.
	packages, message string
	reason            string
	// unlessRoot limits the row to runs by other users.
	unlessRoot bool
}

// allowedSkips lists every skip that does not fail a run.
var allowedSkips = []allowedSkip{
	{packages: `^(test/configs|internal/nodeagent/)`, message: `the (kernel has no|host has (no )?IPv6)`, reason: "the test probed an optional kernel feature"},
	{packages: `^test/configs$`, message: `is (in use|not a socket) on the host`, reason: "kind's examples name fixed ports and paths"},
	{packages: `^test/configs$`, message: `there is no node image of`, reason: "building another version can take 20 minutes"},
	{packages: `^test/environments$`, message: `openssh-server`, reason: "installing an SSH server would open the host"},
	{packages: `^test/`, message: `set KLUSTER_INTEGRATION=1`, reason: "the unit tests run only a suite's plain tests"},
	{packages: `^test/pool$`, message: `only the release level`, reason: "a plain Go test cannot have a label"},
	{message: `no headless shell`, reason: "Ubuntu has no package for it"},
	{packages: `^e2e/plan$`, message: `module cache does not hold`, reason: "unit tests download nothing"},
	{packages: `^internal/spec/kubeadm$`, message: `KLUSTER_TEST_KUBEADM`, reason: "the cluster suite runs the test in a node"},
	{
		message: `\broot\b|not permitted|permission denied|this user|not installed|not found in \$PATH|for Linux`, unlessRoot: true,
		reason: "only root on Linux can create namespaces and install the tools",
	},
}

// skip is a test that skipped itself, with its output.
type skip struct{ pkg, test, output string }

func (a allowedSkip) allows(s skip, root bool) bool {
	if a.unlessRoot && root {
		return false
	}
	return regexp.MustCompile(a.packages).MatchString(s.pkg) && regexp.MustCompile(a.message).MatchString(s.output)
}

// checkSkips prints the reason for each allowed skip of a finished step, and fails for any other.
func checkSkips(s step, root bool) error {
	tests, err := readSkips(s.events)
	if err != nil {
		return err
	}
	specs, err := readSpecSkips(s.specEvents)
	if err != nil {
		return err
	}
	var unlisted []error
	for _, found := range append(tests, specs...) {
		row := slices.IndexFunc(allowedSkips, func(a allowedSkip) bool { return a.allows(found, root) })
		if row < 0 {
			unlisted = append(unlisted, fmt.Errorf("hack/testrun/skips.go does not allow the skip of %s %s:\n%s", found.pkg, found.test, found.output))
			continue
		}
		fmt.Printf("skipped, because %s: %s %s\n", allowedSkips[row].reason, found.pkg, found.test)
	}
	return errors.Join(unlisted...)
}

func readSkips(file string) ([]skip, error) {
	events, err := readEvents(file)
	if err != nil {
		return nil, err
	}
	var skips []skip
	output := map[[2]string][]string{}
	for _, e := range events {
		key := [2]string{e.Package, e.Test}
		output[key] = append(output[key], e.Output)
		if e.Action == "skip" && e.Test != "" {
			skips = append(skips, skip{e.Package, e.Test, strings.Join(output[key], "")})
		}
	}
	return skips, nil
}

var ginkgoSkip = regexp.MustCompile(`(?m)^\[SKIPPED\] (.*)`)

// readSpecSkips returns the calls of Ginkgo's Skip. It ignores the action "skip", which Ginkgo reports
// for each spec that a filter omits, and does not report for BeforeSuite.
func readSpecSkips(file string) ([]skip, error) {
	events, err := readEvents(file)
	if err != nil {
		return nil, err
	}
	var skips []skip
	for _, e := range events {
		match := ginkgoSkip.FindStringSubmatch(e.Output)
		// After a skip in BeforeAll, only the first spec has the reason.
		if match == nil || strings.HasPrefix(match[1], "Spec skipped because Skip() was called") {
			continue
		}
		skips = append(skips, skip{e.Package, e.Test, match[1]})
	}
	return skips, nil
}
