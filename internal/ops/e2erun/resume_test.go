//go:build integration

package e2erun

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// cutOff is a suite of four specs. One spec blocks the first time it runs.
const cutOff = "./testdata/resumes"

// helperEnv is an environment variable that makes the test binary run the cutOff suite on two fake
// clusters. Its value is the JSON encoding of the struct below.
const helperEnv = "E2E_TEST_HELPER"

type helped struct{ API, Cache, Dir string }

func TestMain(m *testing.M) {
	if text := os.Getenv(helperEnv); text != "" {
		var h helped
		err := json.Unmarshal([]byte(text), &h)
		if err == nil {
			r := &Runner{Clusters: &fakeClusters{api: h.API}, Reporter: status.Discard, CacheDir: h.Cache}
			_, err = r.Run(context.Background(), Options{Suite: cutOff, Dir: h.Dir, Target: toCreate("a", "b")})
		}
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// TestKilledRunIsResumed kills a run while one shard is blocked in a spec. It deletes the other
// shard's directory, so that shard appears not to have started, and then resumes the run.
func TestKilledRunIsResumed(t *testing.T) {
	r, clusters := newRunner(t)
	waiting, dir := filepath.Join(t.TempDir(), "waiting"), filepath.Join(t.TempDir(), "report")
	clean := filepath.Join(t.TempDir(), "clean")
	t.Setenv("WAITING", waiting)
	t.Setenv("CLEAN_WHEN", clean)
	text, err := json.Marshal(helped{clusters.api, r.CacheDir, dir})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), helperEnv+"="+string(text), "TMPDIR="+t.TempDir())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if !await(t.Context(), waiting) {
		t.Fatal("no spec waits")
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	again := Options{Suite: cutOff, Dir: dir, Target: toCreate("a", "b"), Resume: true}
	if _, err := r.Run(t.Context(), again); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "is still in progress") {
		t.Errorf("taken up while a spec cleans up: %v", err)
	}
	if err := os.WriteFile(clean, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	awaitUnlocked(t, dir)
	was, err := LoadRecord(dir)
	if err != nil || len(was.Parts) != 2 || exists(filepath.Join(dir, report.FileName)) {
		t.Fatalf("record %+v, err %v", was, err)
	}
	for _, p := range was.Parts {
		if !slices.Contains(p.Plan.Names(), "cut off waits at first") {
			if err := os.RemoveAll(filepath.Join(dir, p.Dir)); err != nil {
				t.Fatal(err)
			}
		}
	}
	got, err := r.Run(t.Context(), again)
	if err != nil {
		t.Fatal(err)
	}
	if s := got.Summarize(); s.Passed != 4 || s.Verdict != report.VerdictOK || got.Seed != was.Seed || got.Resumed != 1 || len(got.Clusters) != 2 {
		t.Errorf("summary %+v, seed %d, resumed %d times, clusters %v", s, got.Seed, got.Resumed, got.Clusters)
	}
	for _, s := range got.Specs {
		i := slices.IndexFunc(was.Parts, func(p recordedPart) bool { return slices.Contains(p.Plan.Names(), s.Name) })
		if on := s.Attempts[len(s.Attempts)-1].Cluster; on != was.Parts[i].Cluster {
			t.Errorf("%s was dealt to %s and ran on %s", s.Name, was.Parts[i].Cluster, on)
		}
	}
	if !slices.Equal(clusters.created, []string{"a", "b"}) {
		t.Errorf("created %v", clusters.created)
	}
}

// awaitUnlocked waits until a directory is unlocked.
func awaitUnlocked(t *testing.T, dir string) {
	t.Helper()
	file, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		if !wait.For(t.Context(), 10*time.Millisecond) {
			t.Fatalf("%s is locked", dir)
		}
	}
}

// ended runs the cutOff suite to completion and returns the runner, clusters and options for
// resuming it.
func ended(t *testing.T) (*Runner, *fakeClusters, Options) {
	t.Helper()
	t.Setenv("WAITING", t.TempDir()) // the path already exists, so no spec blocks
	r, clusters := newRunner(t)
	opt := Options{Suite: cutOff, Dir: filepath.Join(t.TempDir(), "report"), Target: toCreate("a", "b"), Seed: 7}
	if _, err := r.Run(t.Context(), opt); err != nil {
		t.Fatal(err)
	}
	clusters.created, clusters.deleted, opt.Resume, opt.Seed = nil, nil, true, 0
	return r, clusters, opt
}

// TestResumeOfFinishedRunWritesReport covers a run that was killed after its last spec but before
// the report was written.
func TestResumeOfFinishedRunWritesReport(t *testing.T) {
	r, clusters, opt := ended(t)
	if err := os.Remove(filepath.Join(opt.Dir, report.FileName)); err != nil {
		t.Fatal(err)
	}
	got, err := r.Run(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	if s := got.Summarize(); s.Passed != 4 || s.Verdict != report.VerdictOK || len(got.Clusters) != 2 || got.Resumed != 0 {
		t.Errorf("summary %+v, clusters %v", s, got.Clusters)
	}
	if len(clusters.created) > 0 || !exists(filepath.Join(opt.Dir, report.FileName)) {
		t.Errorf("created %v", clusters.created)
	}
}

func TestResumeRequiresSameSettings(t *testing.T) {
	r, clusters, opt := ended(t)
	for name, test := range map[string]struct {
		change func(*Options)
		want   string
	}{
		"another suite":   {func(o *Options) { o.Suite = specs }, "resumes, not /"},
		"a focus":         {func(o *Options) { o.Filter.Focus = []string{"a", "b"} }, `started with --focus none, not "a", "b"`},
		"a skip":          {func(o *Options) { o.Filter.Skip = []string{"a"} }, `started with --skip none, not "a"`},
		"labels":          {func(o *Options) { o.Filter.Labels = "x" }, `started with --label-filter none, not "x"`},
		"another seed":    {func(o *Options) { o.Seed = 8 }, "started with --seed 7, not 8"},
		"fewer clusters":  {func(o *Options) { o.Target = toCreate("a") }, "started with cluster a (temporary), b (temporary), not a (temporary)"},
		"no cluster made": {func(o *Options) { o.Target = Target{Cluster: "a"} }, "(temporary), not a"},
		"a kubeconfig":    {func(o *Options) { o.Target = Target{Kubeconfig: "/etc/conf"} }, "not from kubeconfig /etc/conf"},
		"other nodes": {func(o *Options) {
			o.Target = toCreate("a", "b")
			for _, cfg := range o.Create {
				cfg.Nodes = cfg.Nodes[:1]
			}
		}, "started with nodes 0 control planes and 2 workers, not 0 control planes and 1 worker"},
		"another version": {func(o *Options) {
			o.Target = toCreate("a", "b")
			o.Create[0].KubernetesVersion = "v1.35.4"
		}, "started with Kubernetes v1.36.3, not v1.35.4"},
		"another runtime": {func(o *Options) {
			o.Target = toCreate("a", "b")
			o.Create[0].Runtime = "cri-o"
		}, "started with configuration sha256:"},
		"a directory without a run": {func(o *Options) { o.Dir = t.TempDir() }, "no run to resume in "},
		"no directory":              {func(o *Options) { o.Dir = filepath.Join(t.TempDir(), "none") }, "no run to resume in "},
	} {
		t.Run(name, func(t *testing.T) {
			other := opt
			test.change(&other)
			_, err := r.Run(t.Context(), other)
			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) || len(failure.Hints(err)) == 0 {
				t.Errorf("err %v, want %s", err, test.want)
			}
			if len(clusters.created) > 0 {
				t.Errorf("created %v", clusters.created)
			}
		})
	}
	if exists(filepath.Join(opt.Dir, "none")) {
		t.Error("a directory was made")
	}
}

func TestADirectoryIsForOneRun(t *testing.T) {
	r, _, opt := ended(t)
	again := opt
	again.Resume = false
	if err := os.Remove(filepath.Join(opt.Dir, report.FileName)); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Run(t.Context(), again); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "already contains another run") {
		t.Errorf("begun: %v", err)
	}
	held, err := os.Open(opt.Dir)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if err := syscall.Flock(int(held.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Run(t.Context(), opt); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "is still in progress") {
		t.Errorf("taken up: %v", err)
	}
}

// TestInterruptedRunHasResumeHint checks that an interrupted run prints the resume command, and
// that resuming recreates the clusters.
func TestInterruptedRunHasResumeHint(t *testing.T) {
	r, clusters := newRunner(t)
	server := httptest.NewTLSServer(http.HandlerFunc(api))
	defer server.Close()
	clusters.api, clusters.ca = server.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	waiting := filepath.Join(t.TempDir(), "waiting")
	t.Setenv("WAITING", waiting)
	ctx, cancel := context.WithCancelCause(t.Context())
	go func() {
		if await(t.Context(), waiting) {
			cancel(failure.ErrInterrupted)
		}
	}()
	opt := Options{
		Suite: cutOff, Dir: filepath.Join(t.TempDir(), "report"), Target: toCreate("a"),
		Resumed: []string{"kluster", "e2e", "run", "--focus", "a b"},
	}
	_, err := r.Run(ctx, opt)
	if !errors.Is(err, failure.ErrInterrupted) || !slices.Equal(failure.Hints(err), []string{"resume the run: kluster e2e run --focus 'a b'"}) {
		t.Fatalf("err %v, hints %q", err, failure.Hints(err))
	}
	for name, test := range map[string]struct {
		ca      []byte
		deleted []string
	}{
		"another's of that name": {[]byte("another"), []string{"a"}},
		"left of it":             {clusters.ca, []string{"a", "a"}},
	} {
		opt.Resume, opt.RerunFailed, clusters.deleted = true, 0, nil
		x, err := LoadRecord(opt.Dir)
		if err != nil {
			t.Fatal(err)
		}
		x.Clusters[0].CA = digest(test.ca)
		if err := x.write(opt.Dir); err != nil {
			t.Fatal(err)
		}
		again := opt
		again.Target = toCreate("a")
		refusing := *clusters
		refusing.refuse = map[string]error{"a": errors.New("enough")}
		r.Clusters = &refusing
		if _, err := r.Run(t.Context(), again); !errors.Is(err, refusing.refuse["a"]) || len(failure.Hints(err)) != 1 {
			t.Errorf("%s: err %v, hints %q", name, err, failure.Hints(err))
		}
		if want := test.deleted[1:]; !slices.Equal(refusing.deleted, want) {
			t.Errorf("%s: deleted %v, want %v", name, refusing.deleted, want)
		}
	}
}
