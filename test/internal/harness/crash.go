package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// crashable builds hack/crashable, a variant of kluster with test hooks that the real binary lacks.
var crashable = sync.OnceValues(func() (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	bin := filepath.Join(root, "bin", "crashable")
	build := exec.CommandContext(context.Background(), "go", "build", "-o", bin, "./hack/crashable")
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building hack/crashable: %w\n%s", err, out)
	}
	return bin, nil
})

// InterruptedAt returns a Kluster that receives SIGINT before the named step.
func (k *Kluster) InterruptedAt(step string) *Kluster { return k.hooked("CRASH_INTERRUPT_AT=" + step) }

// KilledAt returns a Kluster that is killed before the named step.
func (k *Kluster) KilledAt(step string) *Kluster { return k.hooked("CRASH_KILL_AT=" + step) }

// HeldAt returns a Kluster that pauses before the named step. The process creates the given file
// and resumes when the file is removed.
func (k *Kluster) HeldAt(step, file string) *Kluster {
	return k.hooked("CRASH_HOLD_AT=" + step).hooked("CRASH_HOLD_FILE=" + file)
}

// Recording returns a Kluster that logs the name of each step it runs to a file.
func (k *Kluster) Recording(file string) *Kluster { return k.hooked("CRASH_STEPS_FILE=" + file) }

func (k *Kluster) hooked(variable string) *Kluster {
	ginkgo.GinkgoHelper()
	bin, err := crashable()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return &Kluster{Bin: bin, Kubeconfig: k.Kubeconfig, Env: append(slices.Clone(k.Env), variable)}
}
