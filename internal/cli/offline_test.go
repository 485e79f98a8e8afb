package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cli/command"
)

func TestOfflineReachesEveryDownload(t *testing.T) {
	t.Setenv(download.OfflineVariable, "")
	upstream := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("downloaded %s", r.URL) }))
	defer upstream.Close()
	t.Setenv(download.UpstreamVariable, upstream.URL)
	var stderr strings.Builder
	streams := command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: &stderr}
	code := MainOf(t.Context(), "kluster", []string{"--offline", "build", "node-image", "--kubernetes-version", "stable"}, streams, offlineDeps())
	if code == 0 || !strings.Contains(stderr.String(), "offline mode is on") || os.Getenv(download.OfflineVariable) != "1" {
		t.Errorf("exit status %d: %s", code, stderr.String())
	}
}
