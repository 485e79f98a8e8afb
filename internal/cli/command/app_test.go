package command

import (
	"bytes"
	"log/slog"
	"testing"
)

// TestVerbosity checks the progress and log output at each verbosity level.
func TestVerbosity(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	for name, test := range map[string]struct {
		verbose, quiet bool
		want           string
	}{
		"quiet":   {quiet: true},
		"normal":  {want: "✓ step (0.0s)\nlevel=WARN msg=careful\n"},
		"verbose": {verbose: true, want: "✓ step (0.0s)\nlevel=DEBUG msg=asking\nlevel=WARN msg=careful\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var stderr bytes.Buffer
			a := NewApp(Streams{Err: &stderr}, Deps{})
			a.Verbose, a.Quiet = test.verbose, test.quiet
			a.Begin(t.Context())
			a.Reporter().Start("step", 0)(nil)
			slog.Debug("asking")
			slog.Warn("careful")
			a.Close()
			if stderr.String() != test.want {
				t.Errorf("got %q, want %q", stderr.String(), test.want)
			}
		})
	}
}
