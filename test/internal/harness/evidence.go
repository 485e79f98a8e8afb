package harness

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/onsi/ginkgo/v2"
)

// GatherOnFailure exports the logs of all the suite's clusters after each failed spec, and prints
// their location. Call it once per suite; [Shared] already does so.
func GatherOnFailure() {
	ginkgo.JustAfterEach(func(ctx ginkgo.SpecContext) {
		if !ginkgo.CurrentSpecReport().Failed() {
			return
		}
		dir, err := gather(ctx, ginkgo.CurrentSpecReport().LeafNodeText)
		if err != nil {
			fmt.Fprintf(ginkgo.GinkgoWriter, "collecting logs: %v\n", err)
		}
		fmt.Fprintf(os.Stderr, "\nevidence: %s\n", dir)
	}, ginkgo.NodeTimeout(3*time.Minute))
}

var unsafeChars = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// EvidenceDir creates a directory for the logs of a failed spec.
func EvidenceDir(title string) (string, error) {
	base := cmp.Or(os.Getenv("KLUSTER_EVIDENCE"), filepath.Join(os.TempDir(), "kluster-evidence"))
	if err := os.MkdirAll(base, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(base, unsafeChars.ReplaceAllString(title, "-")+"-")
}

// gather exports the logs of this process's clusters to a new directory and returns its path. If a
// cluster was deleted or runs on another container engine, gather prints a message and skips it.
func gather(ctx context.Context, title string) (string, error) {
	dir, err := EvidenceDir(title)
	if err != nil {
		return "", err
	}
	bin, err := Binary()
	if err != nil {
		return dir, err
	}
	k := &Kluster{Bin: bin}
	for _, name := range known() {
		if r := k.Run(ctx, "export", "logs", filepath.Join(dir, name), "--cluster", name); r.Code != 0 {
			ginkgo.GinkgoWriter.Println(r)
		}
	}
	return dir, nil
}
