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

	"github.com/kluster-project/kluster/internal/base/wait"
)

// A misconfigured component, such as one with an unknown feature gate, crash-loops forever.
// Detecting the crash loop lets "kluster create" report the cause instead of timing out.

const (
	checkInterval = time.Second
	// A component that exits within crashWindow is considered to have crashed on startup. A later
	// exit may just be a timeout while waiting for another component.
	crashWindow = 3 * time.Second
	// After this many restarts, the kubelet is considered to be crash-looping. The threshold allows
	// for the few restarts that a slow container runtime can cause.
	restarts = 10
	// logLines is the number of log lines to include in the error.
	logLines = 5
	// kubeletRun is systemd's symlink to the kubelet's current invocation ID.
	kubeletRun = "/run/systemd/units/invocation:kubelet.service"
)

// watch returns an error when a component is crash-looping, or nil when ctx is done.
func watch(ctx context.Context, root string) error {
	last := ""
	for pace := wait.Every(checkInterval); pace.For(ctx); {
		if err := staticPod(root); err != nil {
			return err
		}
		now, _ := os.Readlink(kubeletRun) // the symlink is missing between restarts
		steady := now != "" && (now == last || last == "")
		if last = now; root == "" && !steady { // avoid forking systemctl on every poll
			if err := kubelet(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// staticPod returns an error if a control plane container is crash-looping: it has restarted at
// least twice, and its last two logs (all that the kubelet keeps) show the same early exit.
func staticPod(root string) error {
	containers, _ := filepath.Glob(filepath.Join("/", root, "var/log/pods/kube-system_*/*")) // the pattern is valid
	for _, dir := range containers {
		n := 0
		logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		for _, file := range logs {
			if i, err := strconv.Atoi(strings.TrimSuffix(filepath.Base(file), ".log")); err == nil {
				n = max(n, i)
			}
		}
		if n < 2 {
			continue
		}
		before, last := readRun(dir, n-1), readRun(dir, n)
		if before.ended != "" && before.ended == last.ended && before.took < crashWindow && last.took < crashWindow {
			return fmt.Errorf("%s cannot start; last log lines:\n%s", filepath.Base(dir), strings.Join(last.output, "\n"))
		}
	}
	return nil
}

// run summarizes the log of one container run.
type run struct {
	output []string      // last lines
	ended  string        // last line, with digits removed so that runs can be compared
	took   time.Duration // time from the first line to the last
}

var numbers = regexp.MustCompile(`[0-9]+`)

// readRun parses a container's nth log file, whose lines have the form "TIME STREAM TAG TEXT".
func readRun(dir string, n int) run {
	text, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(n)+".log"))
	if err != nil {
		return run{} // not created yet, or already removed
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
		r.output = append(r.output[max(0, len(r.output)-logLines+1):], parts[3])
	}
	if len(r.output) > 0 {
		r.ended, r.took = numbers.ReplaceAllString(r.output[len(r.output)-1], ""), last.Sub(first)
	}
	return r
}

// kubelet returns an error if systemd keeps restarting the kubelet.
func kubelet(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--property=NRestarts", "--value", "kubelet.service").Output()
	if err != nil {
		return nil // systemd is busy
	}
	if n, err := strconv.Atoi(strings.TrimSpace(string(out))); err != nil || n < restarts {
		return nil
	}
	output, err := exec.CommandContext(ctx, "journalctl", "--unit=kubelet.service", "--lines=200", "--output=cat", "--identifier=kubelet").Output()
	if err != nil {
		return nil
	}
	return fmt.Errorf("the kubelet cannot start; last error:\n%s", lastError(string(output)))
}

// lastError returns the last line that looks like an error, or else the last line.
func lastError(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, line := range slices.Backward(lines) {
		if strings.HasPrefix(line, "E") || strings.HasPrefix(line, "F") || strings.Contains(line, "rror:") {
			return line
		}
	}
	return lines[len(lines)-1]
}
