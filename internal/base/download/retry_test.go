package download

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
)

// pipes is a listener for in-memory connections, which synctest's fake clock requires.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error { close(p); return nil }

func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

// inMemory returns a client that sends all requests to h, regardless of their host.
func inMemory(t *testing.T, h http.Handler) *http.Client {
	t.Helper()
	listener, server := make(pipes), &http.Server{Handler: h}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener <- far
		return near, nil
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DialTLSContext: dial}}
}

// TestFaults uses the real retry policy on a fake clock.
func TestFaults(t *testing.T) {
	messages := map[testbed.Kind]string{
		testbed.Stall:       "no data received for 15s",
		testbed.Truncate:    "closed the connection early",
		testbed.Corrupt:     "failed verification",
		testbed.Redirect:    "redirects",
		testbed.RateLimit:   "429 Too Many Requests",
		testbed.Unavailable: "503 Service Unavailable",
		testbed.NotFound:    "404 Not Found",
	}
	for _, kind := range testbed.Kinds {
		for _, target := range []string{"kubelet", "blobs/"} {
			for _, count := range []int{1, testbed.Always} {
				t.Run(fmt.Sprintf("%s %s %d", kind, target, count), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						bed, fetch := faultyDownload(t, target)
						bed.Inject(fault(kind, count, target))
						path, start := filepath.Join(t.TempDir(), "file"), time.Now()
						err := fetch(path)
						if took := time.Since(start); took > 50*time.Second {
							t.Errorf("took %s", took)
						}
						if left := bed.Heal(); count == 1 && len(left) > 0 {
							t.Error("the fault was not injected")
						}
						if count == 1 && kind != testbed.Corrupt && kind != testbed.NotFound {
							wantFile(t, err, path, content)
							return
						}
						wantFailure(t, err, kind, messages[kind], path)
						wantFile(t, fetch(path), path, content)
					})
				})
			}
		}
	}
}

func faultyDownload(t *testing.T, target string) (*testbed.Server, func(path string) error) {
	t.Helper()
	bed := testbed.New(testbed.Store(t.TempDir()))
	must(bed.AddFile(fileURL, content))
	must(bed.AddImage(imageRef, image("amd64")))
	c := &Client{Upstream: must(ParseUpstream("http://mirror.example")), HTTP: inMemory(t, bed)}
	return bed, func(path string) error {
		if target == "kubelet" {
			return c.File(t.Context(), fileURL, sum, path, nil)
		}
		return c.Blob(t.Context(), imageRef, layer, path, nil)
	}
}

func wantFailure(t *testing.T, err error, kind testbed.Kind, message, path string) {
	t.Helper()
	wantError(t, err, message, kind == testbed.NotFound)
	wantAbsent(t, path)
	var mismatch *ChecksumError
	if errors.As(err, &mismatch) != (kind == testbed.Corrupt) {
		t.Errorf("got a %T", err)
	}
	if _, err := os.Stat(path + ".partial"); (err == nil) != (kind == testbed.Stall || kind == testbed.Truncate) {
		t.Errorf("partial file: %v", err)
	}
	if hints := failure.Hints(err); kind != testbed.NotFound && len(hints) != 1 {
		t.Errorf("hints: %q", hints)
	}
	if strings.Contains(err.Error(), "signature") {
		t.Errorf("the error has the signed URL: %v", err)
	}
}

func TestPauses(t *testing.T) {
	for header, want := range map[string]string{
		"":                              "[0s 500ms 1.5s 3.5s 7.5s 15.5s]",
		"10":                            "[0s 10s 20s 30s]",
		"3600":                          "[0s 15s 30s]",
		"Sat, 01 Jan 2000 00:00:03 GMT": "[0s 3s 4s 6s 10s 18s]",
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			var times []time.Duration
			c := &Client{HTTP: inMemory(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				times = append(times, time.Since(start))
				w.Header().Set("Retry-After", header)
				w.WriteHeader(http.StatusTooManyRequests)
			}))}
			_, err := c.Image(t.Context(), "debian:12", "", "amd64")
			wantError(t, err, "429", false)
			if got := fmt.Sprint(times); got != want {
				t.Errorf("Retry-After %q: requests at %s, want %s", header, got, want)
			}
			if hints := failure.Hints(err); len(hints) != 1 || !strings.Contains(hints[0], "docker login") {
				t.Errorf("hints: %q", hints)
			}
		})
	}
}

func TestServerThatNeverAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{HTTP: inMemory(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))}
		start := time.Now()
		_, err := c.Image(t.Context(), imageRef, "", "amd64")
		wantError(t, err, "no data received", false)
		if took := time.Since(start); took > 50*time.Second {
			t.Errorf("took %s", took)
		}
	})
}
