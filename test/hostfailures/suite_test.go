// Package hostfailures_test runs private Docker daemons, and stops, kills and restarts them or fills
// their disks while clusters and kluster commands are running.
package hostfailures_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestHostFailures(t *testing.T) { harness.RunSuite(t, "kluster: the engine under it") }

const (
	// loadTimeout is the timeout for setting up an isolated host, including its node image.
	loadTimeout = 10 * time.Minute
	// soon is the time within which a cluster must recover.
	soon = time.Minute
	// recovery is how long a spec waits for recovery. It exceeds the allowed time so that a slow
	// recovery is still measured.
	recovery = 3 * time.Minute
)

// kluster returns the binary under test, set up to run on an isolated host with the real host's
// cache.
func kluster(r *harness.Room) *harness.Kluster {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	return r.Kluster(bin, "HOME="+os.Getenv("HOME"), "PATH="+os.Getenv("PATH"), "KLUSTER_CACHE="+harness.CacheDir())
}

// explain exports the cluster's logs if the spec failed. Call it before the cluster is deleted.
func explain(k *harness.Kluster, r *harness.Room, name string) {
	if !CurrentSpecReport().Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "kluster-evidence-")
	if err != nil {
		GinkgoWriter.Println(err)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // the spec's has ended
	defer cancel()
	GinkgoWriter.Println(k.Run(ctx, "export", "logs", filepath.Join(dir, "logs"), "--cluster", name), "\n", r.Log())
}

// seconds is a list of measured durations.
type seconds []float64

// String formats the minimum, median and maximum.
func (s seconds) String() string {
	sorted := slices.Sorted(slices.Values(s))
	return fmt.Sprintf("%d times: %.1f to %.1f s, median %.1f s", len(s), sorted[0], sorted[len(sorted)-1], sorted[len(sorted)/2])
}

func (s seconds) longest() time.Duration {
	return time.Duration(slices.Max(s) * float64(time.Second))
}

// report prints measured durations and adds them to the Ginkgo report.
func report(what string, took seconds) {
	AddReportEntry(what, took.String())
	fmt.Fprintf(GinkgoWriter, "%s: %s: %s\n", what, took, strings.Trim(fmt.Sprintf("%.1f", []float64(took)), "[]"))
}
