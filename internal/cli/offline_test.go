package cli

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cli/command"
)

func TestOfflineReachesEveryDownload(t *testing.T) {
	t.Setenv(download.OfflineVariable, "")
	t.Setenv(download.UpstreamVariable, "http://127.0.0.1:1")
	var said strings.Builder
	streams := command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: &said}
	code := MainOf(t.Context(), "kluster", []string{"--offline", "build", "node-image", "--kubernetes-version", "stable"}, streams, RealDeps())
	if code == 0 || !strings.Contains(said.String(), "offline mode is on") || os.Getenv(download.OfflineVariable) != "1" {
		t.Errorf("exit status %d: %s", code, said.String())
	}
}
