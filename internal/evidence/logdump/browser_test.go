package logdump

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/testutil/browser"
)

func TestBrowserFiltersTheTimelineAndFollowsACause(t *testing.T) {
	l := failedTest(t)
	l.export(t)
	if err := os.CopyFS(l.dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	type result struct {
		All, Filtered       []string
		Elements, FileLines int
		Cause, Line         string
		LineIsInView        bool
	}
	var got result
	if err := json.Unmarshal(browser.Open(t, filepath.Join(l.dir, "user.html")), &got); err != nil {
		t.Fatal(err)
	}
	want := result{
		All: []string{"denied", "warning", "crash", "fault"}, Filtered: []string{"warning", "fault"},
		Cause: "panic container x/p/c logged a panic: " + markup + "panic: " + markup + " nodes/a/pods/x_p_uid/c/0.log:51",
		Line:  "51: " + strings.TrimSpace(logLine("panic: "+markup)), LineIsInView: true, FileLines: 51,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
