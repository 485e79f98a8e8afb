//go:build linux

package logdump

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

func runScript(t *testing.T, args ...string) []byte {
	t.Helper()
	line := call(args...)
	out, err := exec.CommandContext(t.Context(), line[0], line[1:]...).Output()
	if err != nil {
		t.Fatalf("%s: %v", args[0], err)
	}
	return out
}

func writeAt(t *testing.T, file, text string, modified int64) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, time.Time{}, time.Unix(modified, 0)); err != nil {
		t.Fatal(err)
	}
}

func TestPackFiles(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"file", "manifests/etcd.yaml", "other"} {
		writeAt(t, filepath.Join(dir, name), "text", 100)
	}

	packed := runScript(t, "pack_files", dir+"/file", dir+"/missing/file", dir+"/manifests")

	var got []string
	archive := tar.NewReader(bytes.NewReader(packed))
	for header, err := archive.Next(); err == nil; header, err = archive.Next() {
		got = append(got, strings.TrimPrefix("/"+header.Name, dir))
	}
	if want := []string{"/file", "/manifests/", "/manifests/etcd.yaml"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPackLogs(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	reset, key := filepath.Join(other, "reset"), filepath.Join(other, "key-json.log")
	writeAt(t, key, "private", 999)
	for name, modified := range map[string]int64{"x_a_1/c/0.log": 100, "x_b_2/c/0.log": 200, "x_c_3/c/0.log": 300, "x_c_3/c/0.log.1.gz": 300} {
		writeAt(t, filepath.Join(dir, name), "short", modified)
	}
	writeAt(t, filepath.Join(dir, "x_d_4/c/0.log"), "too long, with an end", 400)
	for name, target := range map[string]string{"1.log": key, "2.log": "/var/lib/docker/containers/../../../.." + key} {
		if err := os.Symlink(target, filepath.Join(dir, "x_c_3/c", name)); err != nil {
			t.Fatal(err)
		}
	}
	packed := func(since string) (files []string) {
		archive := tar.NewReader(bytes.NewReader(runScript(t, "pack_logs", dir, since, "6", reset)))
		for header, err := archive.Next(); err == nil; header, err = archive.Next() {
			text, _ := io.ReadAll(archive)
			files = append(files, header.Name+" "+string(text))
		}
		return files
	}
	all := []string{"./x_d_4/c/0.log an end", "./x_c_3/c/0.log short", "./x_b_2/c/0.log short", "./x_a_1/c/0.log short"}
	if got := packed("0"); !slices.Equal(got, all) {
		t.Errorf("all logs: %q", got)
	}
	if got := packed("200"); !slices.Equal(got, all[:3]) {
		t.Errorf("since a time: %q", got)
	}
	writeAt(t, reset, "", 250)
	if got := packed("0"); !slices.Equal(got, all[:2]) {
		t.Errorf("after a reset: %q", got)
	}
}

func TestDeniedRequests(t *testing.T) {
	const since = 1767323045 // 03:04:05
	event := func(id, uri string, second, code int) string {
		status := ""
		if code >= 400 {
			status = `"status":"Failure",`
		}
		return fmt.Sprintf(`{"auditID":%q,"requestURI":%q,"verb":"get","user":{"username":"u"},"responseStatus":{%s"code":%d},"stageTimestamp":"2026-01-02T03:04:%02d.5Z"}`+"\n",
			id, uri, status, code, second)
	}
	dir := t.TempDir()
	writeAt(t, filepath.Join(dir, "audit-2026-01-02T03-04-06.000.log"), event("old", "/a", 4, 403)+event("fine", "/a", 5, 200)+event("denied", "/a?x", 5, 403), since+1)
	writeAt(t, filepath.Join(dir, "audit.log"),
		event("absent", "/b", 6, 404)+event("other", "/b", 6, 200)+event("retry", "/a?y", 7, 200)+event("again", "/a", 8, 200)+event("invalid", "/c", 9, 422), since+9)
	requests := diagnose.ParseRequests("", runScript(t, "denied_requests", dir, fmt.Sprint(since)))
	if got := strings.Join(xslices.Map(requests, func(r diagnose.Request) string { return r.AuditID }), " "); got != "denied retry invalid" {
		t.Errorf("requests: %s", got)
	}
	if out := runScript(t, "denied_requests", filepath.Join(dir, "worker"), "0"); len(out) > 0 {
		t.Errorf("without an audit log: %q", out)
	}
}

func TestAuditLogSince(t *testing.T) {
	const since = 1767323045 // 03:04:05
	const old = `{"stageTimestamp":"2026-01-02T03:04:05.400000Z"}`
	const want = `{"stageTimestamp":"2026-01-02T03:04:05.600000Z"}`
	file := filepath.Join(t.TempDir(), "audit.log")
	writeAt(t, file, old+"\n"+want+"\n", since)
	if got := runScript(t, "audit_log", file, exactTime(time.Unix(since, 5e8)), "999"); string(got) != want+"\n" {
		t.Errorf("got %s, want %s", got, want)
	}
}
