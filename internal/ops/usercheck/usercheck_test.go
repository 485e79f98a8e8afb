//go:build unix

package usercheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// notes is a Reporter that records its notes.
type notes struct {
	status.Reporter

	mu     sync.Mutex
	lines  []string
	onNote func()
}

func (n *notes) Note(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, strings.TrimPrefix(fmt.Sprintf(format, args...), "  | "))
	if n.onNote != nil {
		n.onNote()
	}
}

// newCluster returns the environment of a fake cluster "c", and the parent of its evidence.
func newCluster(t *testing.T) (env *cluster.Env, printed *notes, artifacts string) {
	t.Helper()
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
	machines, err := cluster.Machines(t.Context(), c.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range machines { // without the API, only this record lets an export keep the check's output
		if err := c.Fake.WriteFile(m.ID, history.Dir+"/"+history.SecretsListedFile, nil); err != nil {
			t.Fatal(err)
		}
	}
	env = c.Env
	env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
		return nil, nil, errors.New("the API is down") // an export needs more than client-go's fakes have
	}

	printed = &notes{Reporter: status.Discard}
	env.Reporter = printed
	artifacts = filepath.Join(t.TempDir(), "artifacts")
	t.Setenv(logs.ArtifactsVariable, artifacts)
	return env, printed, artifacts
}

func TestBefore(t *testing.T) {
	env, _, artifacts := newCluster(t)
	for _, test := range []struct {
		name, command string
		want          int
	}{
		{"passes", "true && true", failure.CodeOK},
		{"fails", "exit 7", failure.CodeHost},
		{"killed", "kill -KILL $$", failure.CodeHost},
		{"not found", "./no-such-test.sh", failure.CodeUsage},
		{"not executable", "./usercheck.go", failure.CodeUsage},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := Before(t.Context(), env, "c", test.command)
			if got := failure.Code(err); got != test.want {
				t.Errorf("got status %d (%v), want %d", got, err, test.want)
			}
			if err != nil && !strings.Contains(err.Error(), "nothing was changed") {
				t.Errorf("got %q, want it to say that nothing was changed", err)
			}
		})
	}
	if _, err := os.Stat(artifacts); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v for the evidence, want none before a change", err)
	}
}

func TestCheckGetsPrivateKubeconfig(t *testing.T) {
	env, printed, _ := newCluster(t)
	t.Setenv("KUBECONFIG", "/the/users/own")
	command := `echo "$KUBECONFIG"; ls -l "$KUBECONFIG" | cut -c-10; grep current-context "$KUBECONFIG"
		echo "$KLUSTER_CLUSTER" >&2; printf 'no '; printf newline`
	if err := Before(t.Context(), env, "c", command); err != nil {
		t.Fatal(err)
	}

	want := []string{"-rw-------", "current-context: kluster-c", "c", "no newline"}
	if diff := cmp.Diff(want, printed.lines[1:]); diff != "" {
		t.Errorf("output (-want +got):\n%s", diff)
	}
	if _, err := os.Stat(filepath.Dir(printed.lines[0])); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v for the kubeconfig's directory, want it removed", err)
	}
}

func TestAfterPasses(t *testing.T) {
	env, _, _ := newCluster(t)
	got, err := After(t.Context(), env, "c", "true", time.Now(), nil)
	if want := (workload.UserCheck{Command: "true", Passed: true}); err != nil || *got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestAfterSavesEvidence(t *testing.T) {
	env, _, artifacts := newCluster(t)
	const command = `echo "GET /cart: 502"; cat "$(dirname "$KLUSTER_ARTIFACTS")/key" >&2; exit 5`
	const key = "MIIEvQIBADANBgkqhkiG9w0BAQEFAASC"
	pem := "-----BEGIN PRIVATE KEY-----\n" + key + "\n-----END PRIVATE KEY-----\n"
	if err := os.WriteFile(filepath.Join(filepath.Dir(artifacts), "key"), []byte(pem), 0o600); err != nil {
		t.Fatal(err)
	}

	broken := []workload.Broken{
		{Ref: workload.Ref{Kind: "Deployment", Namespace: "shop", Name: "cart"}, Cause: "it crashes"},
		{Ref: workload.Ref{Kind: "DaemonSet", Namespace: "shop", Name: "agent"}, Cause: "it hangs"},
	}
	var dirs []string
	for range 2 {
		got, err := After(t.Context(), env, "c", command, time.Now(), broken)
		if err != nil || got.Passed || got.ExitCode != 5 || filepath.Dir(got.Evidence) != artifacts {
			t.Fatalf("got %+v, %v; want status 5 and evidence in %s", got, err, artifacts)
		}
		dirs = append(dirs, got.Evidence)
	}
	if dirs[0] == dirs[1] {
		t.Errorf("got %s twice, want a new directory for each failure", dirs[0])
	}

	for file, want := range map[string]string{"output.txt": "GET /cart: 502", "summary.txt": "exit status 5\n" +
		"broken:  Deployment shop/cart: it crashes\nbroken:  DaemonSet shop/agent: it hangs\n"} {
		got, err := os.ReadFile(filepath.Join(dirs[0], file))
		if err != nil || !strings.Contains(string(got), want) || strings.Contains(string(got), key) {
			t.Errorf("%s: got %q, %v; want %q and no key", file, got, err, want)
		}
	}
}

func TestAfterKeepsResultWithoutEvidence(t *testing.T) {
	env, printed, artifacts := newCluster(t)
	if err := os.WriteFile(artifacts, []byte("a file"), 0o600); err != nil {
		t.Fatal(err)
	}

	got, err := After(t.Context(), env, "c", "false", time.Now(), nil)
	if want := (workload.UserCheck{Command: "false", ExitCode: 1}); err != nil || *got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if len(printed.lines) != 1 || !strings.Contains(printed.lines[0], "cannot save the evidence") {
		t.Errorf("got notes %q, want one warning", printed.lines)
	}
}

func TestCancelKillsTheGroup(t *testing.T) {
	env, printed, _ := newCluster(t)
	ctx, cancel := context.WithCancel(t.Context())
	printed.onNote = cancel

	got, err := After(ctx, env, "c", `sh -c 'echo $$; exec tail -f /dev/null'; true`, time.Now(), nil)
	if got != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("got %+v, %v; want no result and a cancellation", got, err)
	}

	// A killed process may remain as a zombie until init reaps it.
	state, _ := exec.CommandContext(t.Context(), "ps", "-o", "stat=", "-p", printed.lines[0]).Output()
	if len(state) > 0 && !strings.Contains(string(state), "Z") {
		t.Errorf("got state %q for the check's child, want it gone", state)
	}
}

func TestInterruptLetsTheCheckCleanUp(t *testing.T) {
	env, printed, _ := newCluster(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	printed.onNote = sync.OnceFunc(func() { // what the command does on SIGTERM
		cancel(failure.ErrInterrupted)
		if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			t.Error(err)
		}
	})

	err := Before(ctx, env, "c", `trap 'echo cleaned up; exit 1' TERM; echo started; while :; do :; done`)
	if !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("got %v, want %v", err, failure.ErrInterrupted)
	}
	if !slices.Contains(printed.lines, "cleaned up") {
		t.Errorf("got output %q, want the check's cleanup", printed.lines)
	}
}
