package bootstrap

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// node creates a node's root directory that contains the given bootstrap commands.
func node(t *testing.T, commands ...[]string) string {
	t.Helper()
	root := t.TempDir()
	file := filepath.Join(root, nodespec.BootstrapFile)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(commands)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestRunsOnceInOrder(t *testing.T) {
	root := node(t, []string{"echo", "one"}, []string{"echo", "two"})
	if !Pending(root) {
		t.Error("not pending before it ran")
	}
	var out bytes.Buffer
	for range 2 { // the second run simulates a node restart
		if err := Run(t.Context(), root, &out); err != nil {
			t.Fatal(err)
		}
	}
	if Pending(root) {
		t.Error("pending after it ran")
	}
	if out.String() != "one\ntwo\n" {
		t.Errorf("output %q", out.String())
	}
	if err := Wait(t.Context(), root); err != nil {
		t.Error(err)
	}
}

func TestFailureIsTheResult(t *testing.T) {
	root := node(t, []string{"sh", "-c", "echo the cause >&2; exit 3"}, []string{"echo", "never"})
	var out bytes.Buffer
	err := Run(t.Context(), root, &out)
	for _, err := range []error{err, Wait(t.Context(), root)} {
		if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(err.Error(), "the cause") {
			t.Errorf("err = %v", err)
		}
	}
	if strings.Contains(out.String(), "never") {
		t.Error("a command ran after one that failed")
	}
}

func TestInterruptedBootstrapHasNoResult(t *testing.T) {
	root := node(t, []string{"sleep", "60"})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Run(ctx, root, &bytes.Buffer{}); !errors.Is(err, context.Canceled) {
		t.Errorf("err = %v", err)
	}
	if err := Wait(ctx, root); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait: %v", err)
	}
}

func TestANodeWithoutBootstrap(t *testing.T) {
	if err := Run(t.Context(), t.TempDir(), &bytes.Buffer{}); err != nil {
		t.Error(err)
	}
	if Pending(t.TempDir()) {
		t.Error("pending")
	}
}

// logs writes one log file for each run of a container. The files are numbered starting at first.
func logs(t *testing.T, root, container string, first int, runs ...string) {
	t.Helper()
	dir := filepath.Join(root, "var/log/pods/kube-system_"+container+"-n_1", container)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i, text := range runs {
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(first+i)+".log"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAComponentThatCannotStart(t *testing.T) {
	const gate = "2026-01-01T00:00:%02d.5Z stderr F I0101 a\n2026-01-01T00:00:%02d.6Z stderr F E0101 00:00:%02d: unrecognized feature gate: Old\n"
	const slow = "2026-01-01T00:00:10Z stderr F begin\n2026-01-01T00:00:30Z stderr F no etcd\n"
	at := func(s int) string { return fmt.Sprintf(gate, s, s, s) }
	for name, c := range map[string]struct {
		first int
		runs  []string
		want  string
	}{
		"ended once":                {0, []string{at(1), at(2)}, ""},
		"ended twice":               {1, []string{at(1), at(20)}, "kube-apiserver cannot start; last log lines:\nI0101 a\nE0101 00:00:20: unrecognized"},
		"waits for another in vain": {1, []string{slow, slow}, ""},
		"runs now":                  {4, []string{at(1), "2026-01-01T00:00:10Z stderr F serving\n"}, ""},
		"has said nothing yet":      {4, []string{at(1), ""}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			logs(t, root, "kube-apiserver", c.first, c.runs...)
			err := staticPod(root)
			if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// The bootstrap fails early instead of waiting for a component that cannot start.
func TestBootstrapFailsOnCrashLoop(t *testing.T) {
	root := node(t, []string{"sleep", "600"})
	line := "2026-01-01T00:00:01Z stderr F unknown flag\n"
	logs(t, root, "etcd", 1, line, line)
	if err := Run(t.Context(), root, &bytes.Buffer{}); err == nil || !strings.Contains(err.Error(), "etcd cannot start") {
		t.Errorf("err = %v", err)
	}
	if err := Wait(t.Context(), root); err == nil || !strings.Contains(err.Error(), "unknown flag") {
		t.Errorf("Wait: %v", err)
	}
}

func TestLastError(t *testing.T) {
	if got := lastError("I1 a\nE1 b\nI2 c\n"); got != "E1 b" {
		t.Errorf("%q", got)
	}
	if got := lastError("a\nb\n"); got != "b" {
		t.Errorf("%q", got)
	}
}
