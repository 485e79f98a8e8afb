package steps_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
)

func TestTitles(t *testing.T) {
	titled := func(s step) step { s.Title = "Starting DNS"; return s }
	download := step{Name: "b", Run: func(_ *diary, _ context.Context, s status.Step) error {
		s.Note("a warning")
		s.Start("downloading", 0)(nil)
		return nil
	}}
	for name, test := range map[string]struct {
		level    slog.Level
		plan     []step
		out, err string
	}{
		"only titled steps are shown": {plan: []step{titled(taking("a", 0, nil)), taking("b", 0, nil)}, out: "✓ Starting DNS (0.0s)\n"},
		"verbose":                     {level: slog.LevelDebug, plan: []step{titled(taking("a", 0, nil)), taking("b", 0, nil)}, out: "✓ Starting DNS (0.0s)\n✓ b (0.0s)\n"},
		"plan without titles":         {plan: []step{taking("a", 0, errBroken)}, out: "✗ a (0.0s)\n", err: "a: broken"},
		"notes and substeps":          {plan: []step{download, titled(taking("a", 0, nil))}, out: "a warning\n✓ downloading (0.0s)\n✓ Starting DNS (0.0s)\n"},
		"titled step fails":           {plan: []step{titled(taking("a", 0, errBroken))}, out: "✗ Starting DNS (0.0s)\n", err: "starting DNS: broken"},
		"hidden step fails":           {plan: []step{taking("a", 0, errBroken), titled(taking("b", 0, nil))}, err: `step "a": broken`},
	} {
		t.Run(name, func(t *testing.T) {
			defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(test.level))
			synctest.Test(t, func(t *testing.T) {
				var out strings.Builder
				display := status.New(status.Options{Out: &out})
				var message string
				if err := steps.Run(t.Context(), &diary{}, display, steps.Back{}, test.plan); err != nil {
					message = err.Error()
				}
				display.Close()
				if out.String() != test.out || message != test.err {
					t.Errorf("got output %q and error %q, want %q and %q", out.String(), message, test.out, test.err)
				}
			})
		})
	}
}

func TestHiddenStepShowsDetailOnItsParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		display := status.New(status.Options{Out: &out})
		display.Step("Removing a node", 0)
		status.Hidden(display).Detail("dropped")
		status.Hidden(display.Step("Upgrading", 0)).Detail("waiting for a budget")
		time.Sleep(16 * time.Second) // fake time, until the first heartbeat
		display.Close()
		if want := "· Removing a node: 15s\n· Upgrading: 15s, waiting for a budget\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}
