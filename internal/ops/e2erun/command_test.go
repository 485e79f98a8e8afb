//go:build unix

package e2erun

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

// commandClusters is a fake Clusters and CommandSupport. It panics if it is asked for a test binary
// or a node image with test images.
type commandClusters struct {
	*fakeClusters
	unready   string // the cluster whose application does not become ready
	exportErr error
	options   []create.Options
}

func (c *commandClusters) Check(_ context.Context, opt create.Options) error {
	return c.refuse[opt.Config.Name]
}

func (c *commandClusters) Create(ctx context.Context, opt create.Options) (*cluster.Summary, error) {
	c.options = append(c.options, opt)
	if opt.Config.Name != c.unready {
		return c.fakeClusters.Create(ctx, opt)
	}
	err := errors.New("Deployment web is not ready")
	opt.OnInstallFailure(ctx, err)
	return nil, err
}

func (c *commandClusters) ExportLogs(ctx context.Context, opt logs.ExportOptions) (*logdump.Summary, error) {
	if c.exportErr != nil {
		return nil, c.exportErr
	}
	return logdump.Export(ctx, logdump.Options{Cluster: opt.Cluster, Dir: opt.Dir, Failure: opt.Failure, Output: opt.Output})
}

const secretValue = "correct-horse-battery"

func (*commandClusters) Secrets(ctx context.Context, _ string) *secretindex.Index {
	api := fake.NewClientset(&corev1.Secret{Data: map[string][]byte{"password": []byte(secretValue)}})
	index := secretindex.New()
	_, _ = index.List(ctx, api.CoreV1().Secrets("")) // an error would withhold the output, which the tests notice
	return index
}

func (*commandClusters) CommandEnv(name, _ string) []string {
	return append(os.Environ(), cluster.NameVariable+"="+name)
}

// commandMatrix returns a matrix over the OCI runtime. Cluster e2e-NAME belongs to combination NAME.
func commandMatrix(t *testing.T, line string, names ...string) (*Runner, *commandClusters, MatrixOptions) {
	t.Helper()
	r, fake := newRunner(t)
	clusters := &commandClusters{fakeClusters: fake}
	r.Clusters, r.Commands = clusters, clusters
	opt := MatrixOptions{Options: Options{Dir: filepath.Join(t.TempDir(), "matrix")}, TestCommand: line}
	for _, name := range names {
		fields := map[string]string{"oci-runtime": name, "runtime": "containerd@1.7"}
		opt.Combinations = append(opt.Combinations, Combination{Name: name, Fields: fields, Cluster: toCreate("e2e-" + name).Create[0]})
	}
	return r, clusters, opt
}

// checkStates compares the state of the command in each combination; "" means that it has no report.
func checkStates(t *testing.T, m *Matrix, want ...report.State) {
	t.Helper()
	if m == nil {
		t.Fatalf("got no result, want the states %q", want)
	}
	got := make([]report.State, len(m.Outcomes))
	for i, o := range m.Outcomes {
		if o.Report != nil {
			got[i] = o.Report.Specs[0].State
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("states (-want +got):\n%s", diff)
	}
}

// checkFiles checks that each file in dir contains a text.
func checkFiles(t *testing.T, dir string, texts map[string]string) {
	t.Helper()
	for file, want := range texts {
		got, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: got %.2000q, %v; want it to contain %q", file, got, err, want)
		}
	}
}

func TestCommandFailsInOneCombination(t *testing.T) {
	r, clusters, opt := commandMatrix(t, `echo "on $KLUSTER_MATRIX"; [ "$KLUSTER_MATRIX" = runc ] || exit 7`, "crun", "runc")
	m, err := r.Matrix(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}

	checkStates(t, m, report.Failed, report.Passed)
	checkFiles(t, opt.Dir, map[string]string{
		ComparisonTextFile:          "(depends on oci-runtime)",
		ComparisonFile:              "containerd://2.4.2",
		"crun/junit.xml":            `<failure message="exit status 7"`,
		"crun/report.json":          `"evidence": "evidence"`,
		"crun/report.html":          "on crun",
		"crun/evidence/summary.txt": "exit status 7",
		"crun/evidence/output.txt":  "on crun",
		"runc/junit.xml":            `tests="1" failures="0"`,
		"runc/command.log":          "on runc",
	})
	if exists(filepath.Join(opt.Dir, "runc", evidenceDir)) {
		t.Error("got evidence for the combination that passed, want none")
	}
	if diff := cmp.Diff([]string{"e2e-crun", "e2e-runc"}, clusters.deleted); diff != "" {
		t.Errorf("deleted clusters (-want +got):\n%s", diff)
	}
	if _, err := report.LoadAll(filepath.Join(opt.Dir, "crun"), filepath.Join(opt.Dir, "runc")); err != nil {
		t.Errorf("got %v, want reports that e2e compare can read", err)
	}
}

func TestCommandEnvironment(t *testing.T) {
	t.Setenv("KUBECONFIG", "/the/users/own")
	const line = `echo "$KLUSTER_MATRIX $KLUSTER_MATRIX_RUNTIME $KLUSTER_MATRIX_OCI_RUNTIME $KLUSTER_CLUSTER $KLUSTER_E2E_CLUSTER."
		echo "$KLUSTER_E2E_NODES" >"$KLUSTER_E2E_REPORT_DIR/nodes"
		cp "$KUBECONFIG" "$KLUSTER_E2E_REPORT_DIR/kubeconfig"`
	r, clusters, opt := commandMatrix(t, line, "crun")
	m, _ := r.Matrix(t.Context(), opt)

	checkStates(t, m, report.Passed)
	checkFiles(t, opt.Dir, map[string]string{
		"crun/command.log": "crun containerd@1.7 crun e2e-crun e2e-crun.",
		"crun/nodes":       `"name":"c-worker-1"`,
		"crun/kubeconfig":  clusters.api,
	})
	if got := clusters.options[0].Kubeconfig; got == "" || exists(filepath.Dir(got)) {
		t.Errorf("got kubeconfig %q for the create, want a temporary one that is removed", got)
	}
}

func TestUnreadyApplicationFailsOnlyItsCombination(t *testing.T) {
	r, clusters, opt := commandMatrix(t, "true", "crun", "broken", "runc")
	clusters.unready = "e2e-crun"
	clusters.refuse = map[string]error{"e2e-broken": errors.New("no room")}
	opt.Timeout = time.Hour
	m, err := r.Matrix(t.Context(), opt)

	checkStates(t, m, report.Failed, "", report.Passed)
	if got, want := fmt.Sprint(err), "broken: no room"; got != want {
		t.Errorf("got error %q, want %q", got, want)
	}
	checkFiles(t, opt.Dir, map[string]string{
		ComparisonTextFile:          "not run: broken: no room",
		"crun/junit.xml":            "the command did not run: Deployment web is not ready",
		"crun/report.json":          "containerd://2.4.2",
		"crun/evidence/summary.txt": "Deployment web is not ready",
	})
	if diff := cmp.Diff([]string{"e2e-runc"}, clusters.deleted); diff != "" {
		t.Errorf("deleted clusters, besides those that Create rolled back (-want +got):\n%s", diff)
	}
	if got := clusters.options[0].PrepareWait; got != opt.Timeout {
		t.Errorf("got %v to prepare the cluster, want %v", got, opt.Timeout)
	}
}

func TestCommandTimesOut(t *testing.T) {
	r, _, opt := commandMatrix(t, "tail -f /dev/null", "crun", "runc")
	opt.Timeout = time.Millisecond
	m, err := r.Matrix(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}

	checkStates(t, m, report.Failed, report.Failed)
	checkFiles(t, opt.Dir, map[string]string{"runc/junit.xml": `type="timedout"`, "runc/evidence/summary.txt": "timed out after 1ms"})
}

func TestCommandKeepsItsResultWithoutEvidence(t *testing.T) {
	r, clusters, opt := commandMatrix(t, "false", "crun")
	clusters.exportErr = errors.New("the command deleted the cluster")
	m, err := r.Matrix(t.Context(), opt)

	checkStates(t, m, report.Failed)
	if got := m.Outcomes[0].Report.Specs[0].Failure().Evidence; got != "" || err != nil {
		t.Errorf("got evidence %q and error %v, want neither", got, err)
	}
}

func TestCommandReportsHideSecrets(t *testing.T) {
	t.Setenv("VALUE", secretValue)
	r, _, opt := commandMatrix(t, `echo "logged in with $VALUE"; false`, "crun")
	m, _ := r.Matrix(t.Context(), opt)

	checkStates(t, m, report.Failed)
	for _, file := range []string{commandLogFile, JUnitFile, HTMLFile, report.FileName} {
		got, err := os.ReadFile(filepath.Join(opt.Dir, "crun", file))
		if err != nil || !strings.Contains(string(got), "logged in with") || strings.Contains(string(got), secretValue) {
			t.Errorf("%s: got %.2000q, %v; want the output without the Secret's value", file, got, err)
		}
	}
}

// noteWatcher is a Reporter that passes on its notes.
type noteWatcher struct {
	status.Reporter
	onNote func(string)
}

func (w noteWatcher) Note(format string, args ...any) { w.onNote(fmt.Sprintf(format, args...)) }

func TestInterruptedCommandKeepsEarlierResults(t *testing.T) {
	const line = `[ "$KLUSTER_MATRIX" = first ] && exit
		trap 'echo cleaned up; exit 1' TERM; echo started; while :; do :; done`
	r, clusters, opt := commandMatrix(t, line, "first", "second", "third")
	ctx, cancel := context.WithCancelCause(t.Context())
	r.Reporter = noteWatcher{status.Discard, func(note string) {
		if note != "second | started" {
			return
		}
		cancel(failure.ErrInterrupted) // what kluster does on SIGTERM
		if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			t.Error(err)
		}
	}}
	m, err := r.Matrix(ctx, opt)

	checkStates(t, m, report.Passed, report.Missing, "")
	if !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("got %v, want %v", err, failure.ErrInterrupted)
	}
	checkFiles(t, opt.Dir, map[string]string{
		ComparisonTextFile: "not run: third: interrupted", "second/command.log": "cleaned up", "second/junit.xml": `errors="1"`,
	})
	if exists(filepath.Join(opt.Dir, "second", evidenceDir)) {
		t.Error("got evidence of an interrupted command, want none")
	}
	if diff := cmp.Diff([]string{"e2e-first", "e2e-second"}, clusters.deleted); diff != "" {
		t.Errorf("deleted clusters (-want +got):\n%s", diff)
	}
}

func TestRehearseRefusesWhatCreateWould(t *testing.T) {
	r, clusters, opt := commandMatrix(t, "true", "crun", "runc")
	missing := usageError(errors.New("app.yaml does not exist"), "create it")
	clusters.refuse = map[string]error{"e2e-crun": missing}
	r.Rehearse(t.Context(), opt.Combinations)
	planned, err := r.PlanMatrix(t.Context(), opt)
	if err != nil || planned.Specs[0].Name != "true" || !errors.Is(opt.Combinations[0].Refused, missing) {
		t.Errorf("got %+v, %v for %+v; want the command, and crun refused", planned, err, opt.Combinations)
	}

	clusters.refuse["e2e-runc"] = missing
	r.Rehearse(t.Context(), opt.Combinations)
	_, err = r.PlanMatrix(t.Context(), opt)
	if fmt.Sprint(err) != missing.Error() || failure.Code(err) != failure.CodeUsage {
		t.Errorf("got %q with status %d, want %q once with status 2", err, failure.Code(err), missing)
	}
	if len(clusters.options) > 0 || exists(opt.Dir) {
		t.Errorf("got %d creates or a report directory, want nothing", len(clusters.options))
	}
}
