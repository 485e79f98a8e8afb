package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/google/go-cmp/cmp"
)

// policyEngine is a fake Docker daemon with a single container named "a".
type policyEngine struct {
	labels  map[string]string
	policy  container.RestartPolicyMode
	state   container.State
	calls   []string
	onStop  func(w http.ResponseWriter)
	failing bool // makes every policy update fail
}

func (e *policyEngine) handle(w http.ResponseWriter, r *http.Request) {
	_, verb, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/containers/"), "/")
	switch verb {
	case "json":
		_ = json.NewEncoder(w).Encode(container.InspectResponse{
			ContainerJSONBase: &container.ContainerJSONBase{ID: "a", State: &e.state, HostConfig: &container.HostConfig{
				RestartPolicy: container.RestartPolicy{Name: e.policy},
			}},
			Config: &container.Config{Labels: e.labels},
		})
		return
	case "stop":
		e.calls = append(e.calls, verb)
		if e.onStop != nil {
			e.onStop(w)
		}
		return
	case "update":
		var update container.UpdateConfig
		_ = json.NewDecoder(r.Body).Decode(&update)
		verb = fmt.Sprintf("policy %s", update.RestartPolicy.Name)
		if e.failing {
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, `{"message":"broken"}`)
			return
		}
		fmt.Fprint(w, `{}`)
	}
	e.calls = append(e.calls, verb)
}

// TestPolicyOfOthers checks that the restart policy is left unchanged for containers that are
// unmanaged, running or being removed.
func TestPolicyOfOthers(t *testing.T) {
	const up, down = container.RestartPolicyAlways, container.RestartPolicyUnlessStopped
	ours := map[string]string{restartLabel: ""}
	for name, test := range map[string]struct {
		engine policyEngine
		want   []string
	}{
		"one that is up":              {policyEngine{labels: ours, policy: up}, []string{"stop", "policy unless-stopped", "start"}},
		"one that is down":            {policyEngine{labels: ours, policy: down}, []string{"stop", "policy always", "start"}},
		"one of an earlier kluster":   {policyEngine{policy: down}, []string{"stop", "start"}},
		"one that nothing starts":     {policyEngine{policy: container.RestartPolicyDisabled}, []string{"stop", "start"}},
		"one that was told otherwise": {policyEngine{labels: ours, policy: container.RestartPolicyDisabled}, []string{"stop", "start"}},
		"one that runs again":         {policyEngine{labels: ours, policy: up, state: container.State{Running: true}}, []string{"stop", "start"}},
		"one that is being removed":   {policyEngine{labels: ours, policy: up, state: container.State{Status: container.StateRemoving}}, []string{"stop", "start"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := &test.engine
			fakeEngine(t, "1.41", "linux", e.handle)
			p, err := New(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			if err := errors.Join(p.StopNode(t.Context(), "a", 0), p.StartNode(t.Context(), "a")); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, e.calls); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
		})
	}
}

// TestPolicyOfAStopThatFails checks that a failed StopNode returns an error and leaves the restart
// policy unchanged, so the node still restarts with Docker.
func TestPolicyOfAStopThatFails(t *testing.T) {
	for name, test := range map[string]struct {
		failing bool // if true, the policy update fails; otherwise the stop request fails
		want    string
		calls   []string
	}{
		"the stop":   {false, "broken", []string{"stop"}},
		"the policy": {true, "retry, or the node will start when Docker restarts", []string{"stop"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := &policyEngine{labels: map[string]string{restartLabel: ""}, policy: container.RestartPolicyAlways, failing: test.failing}
			if !test.failing {
				e.onStop = func(w http.ResponseWriter) {
					w.WriteHeader(http.StatusInternalServerError)
					fmt.Fprint(w, `{"message":"broken"}`)
				}
			}
			fakeEngine(t, "1.41", "linux", e.handle)
			p, err := New(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			err = p.StopNode(t.Context(), "a", 0)
			if err == nil || !strings.Contains(err.Error(), test.want) || !slices.Equal(e.calls, test.calls) {
				t.Errorf("got %v after %q", err, e.calls)
			}
		})
	}
}

// TestPolicyOutlivesItsCaller checks that the restart policy is updated even if the caller cancels
// its context after the node has stopped.
func TestPolicyOutlivesItsCaller(t *testing.T) {
	e := &policyEngine{labels: map[string]string{restartLabel: ""}, policy: container.RestartPolicyAlways}
	fakeEngine(t, "1.41", "linux", e.handle)
	p, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.disableRestart(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if want := []string{"policy unless-stopped"}; !slices.Equal(e.calls, want) {
		t.Errorf("got %q, want %q", e.calls, want)
	}
}
