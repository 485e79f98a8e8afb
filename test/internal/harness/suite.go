package harness

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Enabled reports whether the integration suites should run.
func Enabled() bool { return os.Getenv("KLUSTER_INTEGRATION") == "1" }

// RunSuite runs the specs of the calling package, or skips them unless KLUSTER_INTEGRATION=1.
// Running them requires a container engine and the kluster binary.
func RunSuite(t *testing.T, name string) {
	t.Helper()
	if !Enabled() {
		t.Skip("set KLUSTER_INTEGRATION=1 to run kluster's integration suites (requires Docker)")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if _, err := NewEngine(ctx); err != nil {
		t.Fatalf("KLUSTER_INTEGRATION=1 requires a container engine: %v", err)
	}
	bin, err := Binary()
	if err != nil {
		t.Fatalf("KLUSTER_INTEGRATION=1 requires the kluster binary: %v", err)
	}
	t.Setenv("KLUSTER_OLD_IMAGES", "off") // so that every node has this build's agent
	openPool(t, bin)
	gomega.RegisterFailHandler(ginkgo.Fail)
	gomega.SetDefaultEventuallyPollingInterval(250 * time.Millisecond)
	gomega.SetDefaultConsistentlyPollingInterval(500 * time.Millisecond)
	suite, reporter := ginkgo.GinkgoConfiguration()
	suite.Timeout = max(suite.Timeout, 2*time.Hour) // let "go test -timeout" set the limit
	suite.RandomSeed = int64(Seed())
	ginkgo.RunSpecs(t, name, suite, reporter)
}

// Binary returns the path of the kluster binary under test.
func Binary() (string, error) {
	bin := os.Getenv("KLUSTER_BIN")
	if bin == "" {
		root, err := moduleRoot()
		if err != nil {
			return "", err
		}
		bin = filepath.Join(root, "bin", "kluster")
	}
	bin, err := filepath.Abs(bin)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(bin); err != nil {
		return "", fmt.Errorf("%w (build it, or set KLUSTER_BIN)", err)
	}
	return bin, nil
}

// moduleRoot returns the nearest ancestor of the working directory that has a go.mod.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod found in the working directory or its parents")
		}
	}
}

// names holds the names of the clusters whose logs are exported when a spec fails.
var names struct {
	sync.Mutex
	all []string
}

// Name returns a new cluster name of the form "it-<kind>-<$KLUSTER_TEST_RUN><random hex>".
func Name(kind string) string {
	b := make([]byte, 3)
	rand.Read(b) // never fails
	return remember("it-" + kind + "-" + os.Getenv("KLUSTER_TEST_RUN") + hex.EncodeToString(b))
}

// remember registers a cluster so that its logs are exported when a spec fails.
func remember(name string) string {
	names.Lock()
	defer names.Unlock()
	names.all = xslices.Distinct(append(names.all, name))
	return name
}

func known() []string {
	names.Lock()
	defer names.Unlock()
	return slices.Clone(names.all)
}
