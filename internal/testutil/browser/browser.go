// Package browser opens pages in a headless browser for tests.
package browser

import (
	"bytes"
	"context"
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// names lists the headless shells of Debian and of Chrome for Testing. A full browser will not do: it
// sends requests of its own, and Ubuntu's is a snap, which cannot read the temporary directory.
var names = []string{"chromium-headless-shell", "chrome-headless-shell"}

// Find returns the path of a browser, or skips the test.
func Find(t *testing.T) string {
	t.Helper()
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("no headless shell is installed: looked for " + strings.Join(names, ", "))
	return ""
}

var finding = regexp.MustCompile(`(?s)<pre id="finding">(.*?)</pre>`)

// Open loads a file whose script simulates a user, and returns the JSON result that the script has
// put in the element <pre id="finding">. A proxy catches network requests, which fail the test.
func Open(t *testing.T, file string) json.RawMessage {
	t.Helper()
	var mu sync.Mutex
	var asked []string
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		asked = append(asked, r.Method+" "+r.RequestURI)
		http.Error(w, "no", http.StatusForbidden)
	}))
	defer proxy.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	args := []string{
		"--no-sandbox", // the page is the test's own, and the sandbox fails for root and under Ubuntu's AppArmor
		"--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-dev-shm-usage", "--user-data-dir=" + t.TempDir(), "--allow-file-access-from-files",
		"--proxy-server=" + proxy.URL, "--proxy-bypass-list=<-loopback>",
		"--virtual-time-budget=10000", "--window-size=1280,1000", "--dump-dom", "file://" + file,
	}
	cmd := exec.CommandContext(ctx, Find(t), args...)
	cmd.WaitDelay = 10 * time.Second
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	dom, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, stderr.String())
	}
	match := finding.FindSubmatch(dom)
	if match == nil {
		t.Fatalf("the script did not end\n%s", stderr.String())
	}
	mu.Lock()
	defer mu.Unlock()
	if len(asked) > 0 {
		t.Errorf("the page asked the network: %q", asked)
	}
	return json.RawMessage(html.UnescapeString(string(match[1])))
}
