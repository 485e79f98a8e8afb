// Package kubernetes is a small suite with every kind of end. Its specs are
// picked by label; they write their files to $SUITE_DIR.
package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
)

func TestSuite(t *testing.T) {
	suite, reporter := ginkgo.GinkgoConfiguration()
	if os.Getenv("SUITE_DEFAULT_FILTER") != "" && len(suite.FocusStrings)+len(suite.SkipStrings) == 0 {
		suite.SkipStrings = []string{`\[Feature:.+\]`}
	}
	ginkgo.RunSpecs(t, "a tiny suite", suite, reporter)
	if exists("leak") && !suite.DryRun {
		t.Error("found a leak")
	}
}

// first reports whether it is asked for the first time, over all processes.
func first(name string) bool {
	f, err := os.OpenFile(path(name), os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return false
	}
	f.Close()
	return true
}

func path(name string) string { return filepath.Join(os.Getenv("SUITE_DIR"), name) }

func exists(name string) bool {
	_, err := os.Stat(path(name))
	return err == nil
}

func note(name string) {
	if err := os.WriteFile(path(name), nil, 0o644); err != nil {
		ginkgo.Fail(err.Error())
	}
}

// until waits for a file.
func until(ctx ginkgo.SpecContext, name string) {
	for {
		if _, err := os.Stat(path(name)); err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

var _ = ginkgo.BeforeSuite(func() {
	if os.Getenv("SUITE_BROKEN") != "" {
		ginkgo.Fail("no cluster here")
	}
})

var _ = ginkgo.AfterSuite(func() {
	if exists("dirty") {
		ginkgo.Fail("cannot clean up")
	}
	if exists("stuck") {
		note("hanging")
		select {}
	}
})

// Like Kubernetes' invariant check, this runs only if its sentinel has.
var _ = ginkgo.ReportAfterSuite("invariants", func(report ginkgo.Report) {
	for _, spec := range report.SpecReports {
		isOn := spec.LeafNodeText == "turns on a check" && spec.State.String() == "passed" && !report.SuiteConfig.DryRun
		if isOn && exists("violated") {
			ginkgo.Fail("an invariant is violated")
		}
	}
})

var _ = ginkgo.Describe("tiny", func() {
	ginkgo.It("turns on a check", ginkgo.Label("sentinel"), func() {})
	ginkgo.It("violates an invariant", ginkgo.Label("violator"), ginkgo.Serial, func() { note("violated") })
	ginkgo.It("has a twin", ginkgo.Label("twins"), func() {})
	for _, fails := range []bool{false, true} {
		ginkgo.It("has a twin", ginkgo.Label("twins"), func() {
			if fails {
				ginkgo.Fail("the evil one")
			}
		})
	}
	ginkgo.It("has a twin", ginkgo.Label("stranger"), func() { ginkgo.Fail("not selected") })
	ginkgo.It("passes", ginkgo.Label("plain"), func() {})
	ginkgo.It("passes (too) [odd] a|b", ginkgo.Label("plain", "odd"), func() {})
	ginkgo.It("runs alone", ginkgo.Label("plain"), ginkgo.Serial, func() {})
	ginkgo.It("fails", ginkgo.Label("plain", "bad"), func() {
		ginkgo.GinkgoWriter.Println("what it wrote")
		ginkgo.Fail("one is not two")
	})
	ginkgo.It("panics", ginkgo.Label("plain", "bad"), func() { panic("at the disco") })
	ginkgo.It("skips itself", ginkgo.Label("plain"), func() { ginkgo.Skip("not on this host") })
	ginkgo.PIt("is pending", ginkgo.Label("plain"), func() {})
	ginkgo.It("fails at first", ginkgo.Label("flaky"), func() {
		if first("flaky") {
			ginkgo.Fail("not yet")
		}
	})
	ginkgo.It("fails at first and tries again itself", ginkgo.Label("stubborn"), ginkgo.FlakeAttempts(2), func() {
		if first("stubborn") {
			ginkgo.Fail("not yet")
		}
	})
	ginkgo.It("hangs", ginkgo.Label("hang"), func(ctx ginkgo.SpecContext) {
		ginkgo.DeferCleanup(func() { note("cleaned") })
		note("hanging")
		until(ctx, "never")
	})
	ginkgo.It("exceeds its own limit", ginkgo.Label("overdue"), ginkgo.SpecTimeout(time.Millisecond), func(ctx ginkgo.SpecContext) {
		until(ctx, "never")
	})
	ginkgo.It("ignores everybody", ginkgo.Label("deaf"), ginkgo.GracePeriod(time.Hour), func(ginkgo.SpecContext) {
		note("hanging")
		select {}
	})
	ginkgo.It("is killed at first", ginkgo.Label("die"), func() {
		if first("die") {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
	})
	ginkgo.It("is seen by the one that is killed", ginkgo.Label("die"), func() {})
	ginkgo.It("keeps its namespace", ginkgo.Label("evidence"), func() {
		ginkgo.DeferCleanup(func() { ginkgo.By(`Collecting events from namespace "tiny-1".`) })
		ginkgo.Fail("look at me")
	})
	ginkgo.It("says very much", ginkgo.Label("much"), func() {
		ginkgo.GinkgoWriter.Println(strings.Repeat("ö\x01", 1<<20))
		ginkgo.Fail(strings.Repeat("ö\x01", 1<<20))
	})
	ginkgo.It("says where it is", ginkgo.Label("place"), func() {
		if err := os.WriteFile("here", nil, 0o644); err != nil {
			ginkgo.Fail(err.Error())
		}
	})
	ginkgo.Describe("in order", ginkgo.Ordered, ginkgo.Label("ordered"), func() {
		ginkgo.It("begins", func() { note("begun") })
		ginkgo.It("goes on", func() {
			if _, err := os.Stat(path("begun")); err != nil {
				ginkgo.Fail("not begun")
			}
			if first("ordered") {
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			}
		})
		ginkgo.AfterAll(func() { _ = os.Remove(path("begun")) })
	})
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		ginkgo.It("takes its time: "+name, ginkgo.Label("timed"), func() {})
	}
})

// These specs have tags in place of labels, as in Kubernetes before v1.29.
var _ = ginkgo.Describe("[sig-old]", func() {
	ginkgo.It("runs first [Conformance]", func() {})
	ginkgo.It("runs second [Conformance]", func() {})
	ginkgo.It("needs more [Feature:More] [Conformance]", func() {})
	ginkgo.It("runs alone [Serial] [Conformance]", func() {
		if suite, _ := ginkgo.GinkgoConfiguration(); suite.ParallelTotal > 1 {
			ginkgo.Fail("other processes are running")
		}
	})
})
