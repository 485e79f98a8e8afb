package download

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
)

const fileURL = "https://files.example/release/kubelet"

var (
	content = bytes.Repeat([]byte("0123456789"), 10_000)
	sum     = digest.FromBytes(content)
	// quick is a retry policy without pauses. Stalls are tested with the real policy on a fake
	// clock.
	quick = timing{stall: time.Hour, backoff: time.Nanosecond, maxPause: time.Nanosecond, timeout: 24 * time.Hour}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func client(upstream string) *Client {
	return &Client{Upstream: must(ParseUpstream(upstream)), timing: quick}
}

func startWithFile(t *testing.T) (bed *testbed.Server, path string) {
	t.Helper()
	bed = testbed.Start(t)
	must(bed.AddFile(fileURL, content))
	return bed, filepath.Join(t.TempDir(), "file")
}

func serve(t *testing.T, h http.Handler) string {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func fault(kind testbed.Kind, count int, path string) testbed.Fault {
	return testbed.Fault{Kind: kind, Count: count, Path: regexp.MustCompile(path)}
}

func wantFile(t *testing.T, err error, path string, want []byte) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if got := must(os.ReadFile(path)); !bytes.Equal(got, want) {
		t.Errorf("the file has %d bytes that differ from the %d served", len(got), len(want))
	}
	wantAbsent(t, path+".partial")
}

func wantAbsent(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s exists (%v)", path, err)
	}
}

func wantError(t *testing.T, err error, text string, unavailable bool) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "\n") {
		t.Fatalf("got %v, want one line with %q", err, text)
	}
	if errors.Is(err, ErrUnavailable) != unavailable {
		t.Errorf("%v: ErrUnavailable is %t, want %t", err, !unavailable, unavailable)
	}
}

func TestFileReportsProgress(t *testing.T) {
	bed, path := startWithFile(t)
	var done, total int64
	err := client(bed.URL).File(t.Context(), fileURL, digest.SHA512.FromBytes(content), path, func(d, n int64) { done, total = d, n })
	wantFile(t, err, path, content)
	if size := int64(len(content)); done != size || total != size {
		t.Errorf("the last progress is %d of %d, want %d", done, total, size)
	}
}

func TestResumeByAnotherClient(t *testing.T) {
	bed, path := startWithFile(t)
	bed.Inject(fault(testbed.Truncate, testbed.Always, "kubelet"))
	wantError(t, client(bed.URL).File(t.Context(), fileURL, sum, path, nil), "closed the connection", false)
	bed.Heal()
	wantFile(t, client(bed.URL).File(t.Context(), fileURL, sum, path, nil), path, content)
	if got := bed.Served(); got != int64(len(content)) {
		t.Errorf("served %d bytes for a file of %d", got, len(content))
	}
}

func TestLeftoverPartialFile(t *testing.T) {
	size := len(content)
	for name, tc := range map[string]struct {
		partial     []byte
		want        digest.Digest
		ignoreRange bool
		served      int
	}{
		"complete":      {partial: content, want: sum},
		"wrong bytes":   {partial: []byte("xxxx"), want: sum, served: 2*size - 4},
		"too long":      {partial: append(bytes.Clone(content), 'x'), want: sum, served: size + len("invalid range: failed to overlap\n")},
		"range ignored": {partial: content[:4], want: sum, ignoreRange: true, served: size},
		"no digest":     {partial: []byte("xxxx"), served: size},
	} {
		t.Run(name, func(t *testing.T) {
			bed, path := startWithFile(t)
			address := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tc.ignoreRange {
					r.Header.Del("Range")
				}
				bed.ServeHTTP(w, r)
			}))
			if err := os.WriteFile(path+".partial", tc.partial, 0o600); err != nil {
				t.Fatal(err)
			}
			wantFile(t, client(address).File(t.Context(), fileURL, tc.want, path, nil), path, content)
			if got := bed.Served(); got != int64(tc.served) {
				t.Errorf("served %d bytes, want %d", got, tc.served)
			}
		})
	}
}

func TestProgressResetsRetries(t *testing.T) {
	address := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var start int
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &start)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", start, len(content)-1, len(content)))
		w.Header().Set("Content-Length", fmt.Sprint(len(content)-start))
		w.WriteHeader(http.StatusPartialContent)
		_, _ = w.Write(content[start : start+len(content)/20])
	}))
	path := filepath.Join(t.TempDir(), "file")
	wantFile(t, client(address).File(t.Context(), fileURL, sum, path, nil), path, content)
}

func TestCancelKeepsThePartialFile(t *testing.T) {
	bed, path := startWithFile(t)
	bed.Inject(fault(testbed.Stall, testbed.Always, "kubelet"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := client(bed.URL).File(ctx, fileURL, sum, path, func(done, _ int64) {
		if done > 0 {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	wantAbsent(t, path)
	must(os.Stat(path + ".partial"))
}

func TestDiskErrorIsNotWrapped(t *testing.T) {
	bed, path := startWithFile(t)
	err := client(bed.URL).File(t.Context(), fileURL, sum, filepath.Join(path, "missing"), nil)
	if _, ok := err.(*fs.PathError); !ok { //nolint:errorlint // it must not be wrapped
		t.Errorf("got %T: %v", err, err)
	}
}

func TestText(t *testing.T) {
	bed, _ := startWithFile(t)
	must(bed.AddFile(fileURL+".big", make([]byte, textLimit+1)))
	bed.Inject(fault(testbed.Truncate, 1, "kubelet"))
	c := client(bed.URL)
	if got, err := c.Text(t.Context(), fileURL); err != nil || !bytes.Equal(got, content) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	_, err := c.Text(t.Context(), fileURL+".big")
	wantError(t, err, "larger than 1 MiB", false)
}

func TestStatuses(t *testing.T) {
	for status, tc := range map[int]struct {
		unavailable, notFound bool
		requests              int64
	}{
		400: {requests: 1},
		401: {unavailable: true, requests: 1},
		403: {unavailable: true, requests: 1},
		404: {unavailable: true, notFound: true, requests: 1},
		408: {requests: 1 + maxRetries},
		410: {unavailable: true, notFound: true, requests: 1},
		500: {requests: 1 + maxRetries},
	} {
		var requests atomic.Int64
		address := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(status)
		}))
		_, err := client(address).Text(t.Context(), fileURL)
		wantError(t, err, fmt.Sprintf("the server returned %d", status), tc.unavailable)
		if errors.Is(err, ErrNotFound) != tc.notFound || requests.Load() != tc.requests {
			t.Errorf("%d: ErrNotFound is %t after %d requests, want %+v", status, errors.Is(err, ErrNotFound), requests.Load(), tc)
		}
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestRedirectToHTTPIsRefused(t *testing.T) {
	bed, path := startWithFile(t)
	secure := httptest.NewTLSServer(http.RedirectHandler(bed.URL+"/files.example/release/kubelet?signature=secret", http.StatusFound))
	defer secure.Close()
	c := client(secure.URL)
	c.HTTP = secure.Client()
	err := c.File(t.Context(), fileURL, sum, path, nil)
	wantError(t, err, "refusing the redirect from https", false)
	if strings.Contains(err.Error(), "secret") || len(bed.Requests()) > 0 {
		t.Errorf("%v after the requests %v", err, bed.Requests())
	}
}

func TestMirrorPasswordIsSentButNotPrinted(t *testing.T) {
	address := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password == "secret" {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	_, err := client(strings.Replace(address, "//", "//user:secret@", 1)).Text(t.Context(), fileURL)
	wantError(t, err, "502", false)
	if strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}

func TestTransfersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int64
		c := &Client{HTTP: inMemory(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			open.Add(1)
			<-r.Context().Done()
		}))}
		ctx, cancel := context.WithCancel(t.Context())
		dir := t.TempDir()
		for i := range 2 * parallel {
			go func() { _ = c.File(ctx, "http://files.example/a", sum, filepath.Join(dir, fmt.Sprint(i)), nil) }()
		}
		synctest.Wait()
		if got := open.Load(); got != parallel {
			t.Errorf("%d transfers at once, want %d", got, parallel)
		}
		cancel()
		synctest.Wait()
	})
}

func TestFromEnv(t *testing.T) {
	for _, tc := range []struct{ offline, upstream, disabled, invalid string }{
		{},
		{offline: "0", upstream: "http://a.example, b.example=https://c.example/x"},
		{offline: "1", disabled: "offline mode is on"},
		{upstream: "off", disabled: "KLUSTER_UPSTREAM is off"},
		{offline: "maybe", invalid: "invalid KLUSTER_OFFLINE"},
		{upstream: "mirror.example", invalid: "entry 1: expected an http"},
		{upstream: "a.example=ftp://user:secret@b.example", invalid: "entry 1: expected an http"},
		{upstream: "https://a.example=https://b.example", invalid: "expected a host name"},
		{upstream: "http://a.example,http://b.example", invalid: "entry 2: only one URL"},
		{upstream: "docker.io=http://a.example,index.docker.io=http://b.example", invalid: "docker.io already has a mirror"},
	} {
		env := map[string]string{OfflineVariable: tc.offline, UpstreamVariable: tc.upstream}
		c, err := FromEnv(func(name string) (string, bool) { return env[name], true })
		if tc.invalid != "" {
			wantError(t, err, tc.invalid, false)
			if failure.Code(err) != failure.CodeUsage || strings.Contains(err.Error(), "secret") {
				t.Errorf("%v: exit status %d", err, failure.Code(err))
			}
			continue
		}
		if err != nil || c.Disabled() != tc.disabled {
			t.Fatalf("%+v: %v", tc, err)
		}
		if tc.disabled != "" {
			c.HTTP = &http.Client{Transport: roundTripper(func(*http.Request) (*http.Response, error) { panic("network access") })}
			_, err = c.Text(t.Context(), fileURL)
			wantError(t, err, tc.disabled, true)
			_, err = c.Image(t.Context(), imageRef, "", "amd64")
			wantError(t, err, tc.disabled, true)
		}
	}
}

func TestLocate(t *testing.T) {
	const file = "https://dl.k8s.io/ci/v1.37.0+abc/kubelet"
	for upstream, want := range map[string]string{
		"":                             file,
		"github.com=https://m.example": file,
		"http://m.example/all/":        "http://m.example/all/dl.k8s.io/ci/v1.37.0+abc/kubelet",
		"http://m.example,dl.k8s.io=https://k.example/a": "https://k.example/a/ci/v1.37.0+abc/kubelet",
	} {
		if got := must(must(ParseUpstream(upstream)).locate(file)).String(); got != want {
			t.Errorf("%q: got %s, want %s", upstream, got, want)
		}
	}
}
