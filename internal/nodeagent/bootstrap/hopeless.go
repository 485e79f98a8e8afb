package bootstrap

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/wait"
)

// A component that is told nonsense, such as a feature gate that it does not know, ends right
// after each start, and is started again for good. Nobody needs to wait until a create's
// time is up to hear why.

const (
	lookEvery = time.Second
	// soon is in what time of its start such a component ends. One that waits for another
	// in vain takes longer.
	soon = 3 * time.Second
	// restarts of the kubelet are as many as no runtime that is slow to answer causes.
	restarts = 10
	// words is how many lines are its last words.
	words = 5
	// kubeletRun is systemd's link to the ID of the kubelet's present run.
	kubeletRun = "/run/systemd/units/invocation:kubelet.service"
)

// watch returns with the reason when a component cannot start, and nil when ctx ends.
func watch(ctx context.Context, root string) error {
	last := ""
	for pace := wait.Every(lookEvery); pace.For(ctx); {
		if err := staticPod(root); err != nil {
			return err
		}
		now, _ := os.Readlink(kubeletRun) // there is none between two runs
		steady := now != "" && (now == last || last == "")
		if last = now; root == "" && !steady { // asking systemd starts a program
			if err := kubelet(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// staticPod finds a component of the control plane that has ended at least twice, soon and
// with the same words. The kubelet keeps the log of the last run and of the one before.
func staticPod(root string) error {
	containers, err := filepath.Glob(filepath.Join("/", root, "var/log/pods/kube-system_*/*"))
	if err != nil {
		return err
	}
	for _, dir := range containers {
		n := 0
		logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
		if err != nil {
			return err
		}
		for _, file := range logs {
			if i, err := strconv.Atoi(strings.TrimSuffix(filepath.Base(file), ".log")); err == nil {
				n = max(n, i)
			}
		}
		if n < 2 {
			continue
		}
		before, last := readRun(dir, n-1), readRun(dir, n)
		if before.ended != "" && before.ended == last.ended && before.took < soon && last.took < soon {
			return fmt.Errorf("%s cannot start; its last words:\n%s", filepath.Base(dir), strings.Join(last.said, "\n"))
		}
	}
	return nil
}

// run is what a log tells of one run of a container.
type run struct {
	said  []string      // its last lines
	ended string        // the very last, without numbers: times and addresses change
	took  time.Duration // from the first line to the last
}

var numbers = regexp.MustCompile(`[0-9]+`)

// readRun reads the nth log of a container: "TIME STREAM TAG TEXT" in each line.
func readRun(dir string, n int) run {
	text, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(n)+".log"))
	if err != nil {
		return run{} // it has just been made, or removed
	}
	var r run
	var first, last time.Time
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 4)
		at, err := time.Parse(time.RFC3339Nano, parts[0])
		if err != nil || len(parts) < 4 || parts[3] == "" {
			continue
		}
		if first.IsZero() {
			first = at
		}
		last = at
		r.said = append(r.said[max(0, len(r.said)-words+1):], parts[3])
	}
	if len(r.said) > 0 {
		r.ended, r.took = numbers.ReplaceAllString(r.said[len(r.said)-1], ""), last.Sub(first)
	}
	return r
}

// kubelet finds that systemd starts it again and again.
func kubelet(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--property=NRestarts", "--value", "kubelet.service").Output()
	if err != nil {
		return nil // systemd has other work
	}
	if n, err := strconv.Atoi(strings.TrimSpace(string(out))); err != nil || n < restarts {
		return nil
	}
	said, err := exec.CommandContext(ctx, "journalctl", "--unit=kubelet.service", "--lines=200", "--output=cat", "--identifier=kubelet").Output()
	if err != nil {
		return nil
	}
	return fmt.Errorf("the kubelet cannot start; its last words:\n%s", lastError(string(said)))
}

// lastError is the last line that says what went wrong; the very last if none does.
func lastError(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, line := range slices.Backward(lines) {
		if strings.HasPrefix(line, "E") || strings.HasPrefix(line, "F") || strings.Contains(line, "rror:") {
			return line
		}
	}
	return lines[len(lines)-1]
}
