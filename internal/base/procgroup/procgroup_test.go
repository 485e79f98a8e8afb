//go:build unix

package procgroup

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// scriptVariable makes the test binary run a script with Run, and exit with its status.
const scriptVariable, graceVariable = "PROCGROUP_TEST_SCRIPT", "PROCGROUP_TEST_GRACE"

func TestMain(m *testing.M) {
	script := os.Getenv(scriptVariable)
	if script == "" {
		os.Exit(m.Run())
	}
	grace, err := time.ParseDuration(os.Getenv(graceVariable))
	if err != nil {
		panic(err)
	}
	cmd := exec.CommandContext(context.Background(), "sh", "-c", script)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	status, err := Run(context.Background(), cmd, grace)
	if err != nil {
		panic(err)
	}
	_, _ = os.Stdout.WriteString("returned\n")
	os.Exit(status)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func runner(t *testing.T, script, grace string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), scriptVariable+"="+script, graceVariable+"="+grace)
	return cmd
}

// idle blocks a shell until a signal arrives. All processes share the output, so its end shows that
// they have exited.
const idle = "sh -c 'echo ready; exec sleep 86400' & wait"

func TestGroupEndsBeforeRunReturns(t *testing.T) {
	const leftover = `f=$(mktemp -u); mkfifo $f; (trap 'echo leftover; exit' TERM; sh -c "echo >$f; exec sleep 86400" & wait) & read x <$f; rm $f; echo ready; exit 7`
	// Run forwards signals only after it has started the guard.
	const guarded = "trap 'echo ready' USR1; kill -USR1 $PPID; while :; do sleep 86400 & wait; done"
	for name, test := range map[string]struct {
		script, grace string
		signal        syscall.Signal
		want          string
		status        int
	}{
		"a leftover process gets SIGTERM": {leftover, "24h", 0, "leftover returned", 7},
		"a deaf process is killed":        {"trap '' TERM; sleep 86400 & echo ready", "10ms", 0, "returned", 0},
		"SIGTERM is forwarded":            {"trap 'echo TERM; exit 3' TERM; " + idle, "24h", syscall.SIGTERM, "TERM returned", 3},
		"SIGHUP is forwarded":             {idle, "24h", syscall.SIGHUP, "returned", 128 + int(syscall.SIGHUP)},
		"a deaf command is killed":        {"trap '' TERM; " + idle, "10ms", syscall.SIGTERM, "returned", 128 + int(syscall.SIGKILL)},
		"the group dies with the caller":  {guarded, "24h", syscall.SIGKILL, "", -1},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := runner(t, test.script, test.grace)
			pipe, err := cmd.StdoutPipe()
			must(t, err)
			must(t, cmd.Start())
			out := bufio.NewReader(pipe)
			_, err = out.ReadString('\n')
			must(t, err)
			if test.signal != 0 {
				must(t, cmd.Process.Signal(test.signal))
			}
			rest, err := io.ReadAll(out)
			must(t, err)
			_ = cmd.Wait() // the status is checked below
			if got := strings.Join(strings.Fields(string(rest)), " "); got != test.want || cmd.ProcessState.ExitCode() != test.status {
				t.Errorf("output %q and status %d, want %q and %d", got, cmd.ProcessState.ExitCode(), test.want, test.status)
			}
		})
	}
}

func TestCanceledContextKillsTheGroup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "trap '' TERM; "+idle)
	cmd.Stdout = writerFunc(cancel)
	if status, err := Run(ctx, cmd, 24*time.Hour); status != 128+int(syscall.SIGKILL) || err != nil {
		t.Errorf("status %d, error %v", status, err)
	}
}

type writerFunc func()

func (f writerFunc) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}
