package klustertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestAcquireAndRelease(t *testing.T) {
	f, ctx := newFake(t), context.Background()
	c, err := Acquire(ctx, Options{ConfigFile: "c.yaml", Pool: "ci", Size: 3, Timeout: time.Minute, ArtifactDir: "out", Flags: []string{"--load=op:dev"}})
	must(t, err)
	if c.Name != "c" || string(c.Kubeconfig) != "credentials" {
		t.Errorf("cluster = %+v", c)
	}
	must(t, c.Release(ctx))
	want := fmt.Sprintf(`version --output=json
pool lease --pid=%[1]d --test-name= --artifacts=out --config=c.yaml --pool=ci --size=3 --wait=1m0s --load=op:dev --output=json
pool release c --pid=%[1]d --lease=ID`, os.Getpid())
	if got := f.calls(); got != want {
		t.Errorf("calls:\n%s\nwant:\n%s", got, want)
	}
}

func TestErrorsAreTyped(t *testing.T) {
	f, ctx := newFake(t), context.Background()
	for code, want := range map[int]error{2: ErrInvalid, 4: ErrRefused} {
		f.on("pool lease", reply{Code: code, Stderr: "progress\nerror: no\nhint: try this\n"})
		_, err := Acquire(ctx, Options{})
		var failed *CommandError
		if !errors.Is(err, want) || !errors.As(err, &failed) || !strings.HasSuffix(err.Error(), fmt.Sprintf("exit status %d: no\nhint: try this", code)) {
			t.Errorf("status %d: error = %v, want %v with the message and the hint", code, err, want)
		}
	}

	f.on("exec", reply{Code: 2, Stdout: "out"})
	c := &Cluster{Name: "c", Binary: Binary{Path: f.bin}}
	out, err := c.Exec(ctx, "n", "ls", "/missing")
	var failed *ExecError
	if string(out) != "out" || !errors.As(err, &failed) || failed.ExitCode != 2 || errors.Is(err, ErrInvalid) {
		t.Errorf("Exec = %q, %v; want the command's own status", out, err)
	}
}

func TestCanceledCommandCleansUp(t *testing.T) {
	f := newFake(t)
	f.on("create", reply{Stderr: "started\n", AwaitInterrupt: true, Code: 130})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	_, err := Binary{Path: f.bin, Log: &lineWriter{logf: func(string, ...any) { cancel() }}}.Run(ctx, "create")
	if calls := f.calls(); !errors.Is(err, context.Canceled) || calls != "create\ncleaned up" {
		t.Errorf("error = %v, calls = %q", err, calls)
	}
}

func TestFaults(t *testing.T) {
	f, ctx := newFake(t), context.Background()
	c := &Cluster{Name: "c", Binary: Binary{Path: f.bin}}
	f.on("fault latency", reply{Stdout: `[{"id": "abc"}]`})
	f.on("fault clear", reply{Code: 2})
	fault, err := c.Fault(ctx, FaultSpec{
		Kind: Latency, Pods: &Pods{Namespace: "a", Name: "p"}, FromPods: &Pods{Namespace: "b", Selector: "x=y"}, FromAPIServer: true,
		Params: map[string]string{"delay": "1s"},
	})
	must(t, err)
	must(t, fault.Undo(ctx))
	want := "fault latency --detach --pods=a/p --from-pods=b/x=y --from=apiserver --delay=1s --cluster=c --output=json\nfault clear abc --cluster=c"
	if got := f.calls(); got != want {
		t.Errorf("calls:\n%s\nwant:\n%s", got, want)
	}
	for _, pods := range []*Pods{{Name: "p", Selector: "x=y"}, {Selector: "x"}} {
		if _, err := c.Fault(ctx, FaultSpec{Kind: Loss, Pods: pods}); !errors.Is(err, ErrInvalid) || f.calls() != "" {
			t.Errorf("%+v: error = %v, want ErrInvalid and no call", pods, err)
		}
	}
}

func TestResetIsSafeByDefault(t *testing.T) {
	for _, tt := range []struct {
		lease Options
		reset ResetOptions
		want  string
	}{
		{want: "reset --cluster=c"},
		{reset: ResetOptions{KeepPods: true, KeepVolumes: true}, want: "reset --cluster=c --restart-pods=false --volumes=false"},
		{lease: Options{KeepPods: true}, want: "reset --cluster=c --restart-pods=false"},
		{lease: Options{KeepPods: true}, reset: ResetOptions{RestartPods: true}, want: "reset --cluster=c --restart-pods=true"},
	} {
		f, ctx := newFake(t), context.Background()
		c, err := Acquire(ctx, tt.lease)
		must(t, err)
		if got := strings.Contains(f.calls(), "--restart-pods=false"); got != tt.lease.KeepPods {
			t.Errorf("the lease keeps the pods: got %t, want %t", got, tt.lease.KeepPods)
		}

		must(t, c.Reset(ctx, tt.reset))

		if got := f.calls(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
