// Package kubernetes runs the Kubernetes e2e specs, as upstream's e2e.test does, and streams their
// progress to kluster's runner.
package kubernetes

import (
	"flag"
	"fmt"
	"os"
	"testing"

	conformance "k8s.io/kubernetes/test/conformance/testdata"
	"k8s.io/kubernetes/test/e2e"
	"k8s.io/kubernetes/test/e2e/framework"
	"k8s.io/kubernetes/test/e2e/framework/config"
	"k8s.io/kubernetes/test/e2e/framework/testfiles"
	manifests "k8s.io/kubernetes/test/e2e/testing-manifests"
	"k8s.io/kubernetes/test/fixtures"
)

// Files for specific Kubernetes versions append to these hooks.
var (
	moreFlags   []func(*flag.FlagSet)
	beforeSpecs []func() error
)

// TestMain performs the setup that the e2e framework requires, in order: it parses the flags,
// registers the test files, and validates the flag values.
func TestMain(m *testing.M) {
	config.CopyFlags(config.Flags, flag.CommandLine)
	framework.RegisterCommonFlags(flag.CommandLine)
	framework.RegisterClusterFlags(flag.CommandLine)
	for _, register := range moreFlags {
		register(flag.CommandLine)
	}
	flag.Parse()
	if flag.NArg() > 0 {
		fatal(fmt.Errorf("unknown arguments: %q", flag.Args()))
	}

	testfiles.AddFileSource(manifests.GetE2ETestingManifestsFS())
	testfiles.AddFileSource(fixtures.GetTestFixturesFS())
	testfiles.AddFileSource(conformance.GetConformanceTestdataFS())
	if root := framework.TestContext.RepoRoot; root != "" {
		testfiles.AddFileSource(testfiles.RootFileSource{Root: root})
	}

	runID = string(framework.RunID)
	// These hooks must run before the framework builds the spec tree.
	for _, prepare := range beforeSpecs {
		if err := prepare(); err != nil {
			fatal(err)
		}
	}
	framework.AfterReadingAllFlags(&framework.TestContext)
	tell()
	os.Exit(m.Run())
}

// fatal exits with an error before any spec runs.
func fatal(err error) {
	fmt.Fprintln(os.Stderr, "kluster-e2e.test:", err)
	os.Exit(1)
}

// TestE2E runs the specs.
func TestE2E(t *testing.T) { e2e.RunE2ETests(t) }
