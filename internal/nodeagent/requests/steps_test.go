package requests

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestEveryStepHasOneHandler(t *testing.T) {
	source, err := os.ReadFile("../../spec/agentapi/steps.go")
	if err != nil {
		t.Fatal(err)
	}
	n, reply := &Node{}, &agentapi.Reply{}
	actions, queries := n.actions(reply), n.queries(reply)

	kinds := regexp.MustCompile(`(?m)^\tStep\w+ .*"(\w+)"`).FindAllStringSubmatch(string(source), -1)
	expect(t, "the number of handlers", len(actions)+len(queries), len(kinds))
	for _, match := range kinds {
		if kind := match[1]; actions[kind] == nil && queries[kind] == nil {
			t.Errorf("the step %s has no handler", kind)
		}
	}
}

func TestStepsRunInTheRequestsOrder(t *testing.T) {
	const act, ask agentapi.Kind[string] = "act", "ask"
	tests := []struct {
		name    string
		request agentapi.Request
		// want has the second at which each action starts. Every step takes one.
		want, wantErr string
	}{
		{name: "actions", request: agentapi.Request{act.With("b"), act.With("a")}, want: "b@0 a@1"},
		{name: "queries overlap", request: agentapi.Request{ask.With("a"), ask.With("b"), act.With("c")}, want: "c@1"},
		{name: "a failed action", request: agentapi.Request{act.With("bad"), act.With("a")}, want: "bad@0", wantErr: "bad"},
		{name: "a failed query", request: agentapi.Request{ask.With("bad"), act.With("a")}, wantErr: "bad"},
		{name: "a failed last query", request: agentapi.Request{ask.With("bad")}, wantErr: "bad"},
		{name: "an unknown step", request: agentapi.Request{{Kind: "new"}, act.With("a")}, wantErr: `unknown step "new"`},
	}
	work := func(_ context.Context, name string) error {
		time.Sleep(time.Second)
		if name == "bad" {
			return errors.New(name)
		}
		return nil
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var started []string
				began := time.Now()
				actions, queries := handlers{}, handlers{}
				handle(queries, ask, work)
				handle(actions, act, func(ctx context.Context, name string) error {
					started = append(started, fmt.Sprintf("%s@%.0f", name, time.Since(began).Seconds()))
					return work(ctx, name)
				})

				gotErr := ""
				if err := runSteps(t.Context(), tt.request, actions, queries); err != nil {
					gotErr = err.Error()
				}
				expect(t, "the error", gotErr, tt.wantErr)
				expect(t, "the actions", strings.Join(started, " "), tt.want)
			})
		})
	}
}
