package create

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
)

// If Run fails, the trace still contains the steps and node operations up to the failure.
func TestTraceOfACreateThatFails(t *testing.T) {
	p := clustertest.Engine(t)
	// Wait until all three nodes reach this command before any of them fails.
	var gate sync.WaitGroup
	gate.Add(3)
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		if cmd.Args[0] == "kluster-node" {
			gate.Done()
			gate.Wait()
			return 1
		}
		return 0
	}
	r := trace.New()
	if _, err := Run(trace.NewContext(t.Context(), r), clustertest.Env(t, p), wanted(t, "c", 3)); err == nil {
		t.Fatal("a create without an API is fine?")
	}
	has := func(kind trace.Kind, lane, name string) bool {
		return slices.ContainsFunc(r.Spans(), func(s trace.Span) bool {
			return s.Kind == kind && s.Lane == lane && s.Name == name
		})
	}
	for _, step := range Steps()[:slices.Index(Steps(), "control plane")+1] {
		if !has(trace.Step, "plan", step) {
			t.Errorf("no step %q", step)
		}
	}
	for i := range 3 {
		node := fmt.Sprintf("c-control-plane-%d", i+1)
		for _, act := range []string{"create", "copy files to it", "start", "wait until it has booted", "run kluster-node await bootstrap"} {
			if !has(trace.Act, node, act) {
				t.Errorf("%s: no act %q", node, act)
			}
		}
	}
}

// A request is traced only if its context has a recorder.
func TestTracedTransport(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	r := trace.New()
	client := &http.Client{Transport: apicall.TracedTransport(http.DefaultTransport)}
	for _, ctx := range []context.Context{t.Context(), trace.NewContext(t.Context(), r)} {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/api", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	spans := r.Spans()
	if len(spans) != 1 || spans[0].Name != "GET /api" || spans[0].Args["error"] != "404 Not Found" {
		t.Errorf("%+v", spans)
	}
}

func TestExecName(t *testing.T) {
	for want, args := range map[string][]string{
		"run kubeadm init phase certs all": {"kubeadm", "init", "phase", "certs", "all", "--config", "/etc/x"},
		"run sh":                           {"sh", "-c", "a script of more than thirty letters"},
	} {
		if got := execName(args); got != want {
			t.Errorf("%q: got %q", args, got)
		}
	}
}
