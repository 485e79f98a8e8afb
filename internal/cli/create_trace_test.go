package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cli/command"
)

// TestTraceFile checks that a world-readable trace file is written even if cluster creation fails.
func TestTraceFile(t *testing.T) {
	broken := errors.New("broken")
	for _, want := range []error{nil, broken} {
		var stderr bytes.Buffer
		a := newApp(command.Streams{Out: io.Discard, Err: &stderr}, command.Deps{})
		file := filepath.Join(t.TempDir(), "trace.json")
		err := traced(t.Context(), a, command.OutFile{Path: file}, func(ctx context.Context) error {
			trace.Start(ctx, trace.Step, "plan", "host").EndWith(want)
			return want
		})
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		data, err := os.ReadFile(file)
		if err != nil || !json.Valid(data) || !bytes.Contains(data, []byte(`"name":"host"`)) {
			t.Errorf("%v: %s", err, data)
		}
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o644 {
			t.Errorf("%v, mode %v", err, info.Mode())
		}
		if !strings.Contains(stderr.String(), file) {
			t.Errorf("stderr does not name the file: %s", &stderr)
		}
	}
}

func TestNoTrace(t *testing.T) {
	a := newApp(command.Streams{Out: io.Discard, Err: io.Discard}, command.Deps{})
	err := traced(t.Context(), a, command.OutFile{}, func(ctx context.Context) error {
		if trace.FromContext(ctx) != nil {
			return errors.New("somebody records")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
