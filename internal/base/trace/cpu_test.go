package trace

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"
)

func TestParseStat(t *testing.T) {
	busy, total, err := parseStat("cpu  100 5 50 800 40 1 2 3 9 9\ncpu0 1 2 3 4\n")
	if err != nil || busy != 161 || total != 1001 {
		t.Errorf("%d of %d, %v", busy, total, err)
	}
	for _, bad := range []string{"", "cpu", "cpu0 1 2 3 4 5\n", "cpu 1 2 x 4 5\n", "cpu -1 2 3 4 5\n"} {
		if _, _, err := parseStat(bad); err == nil {
			t.Errorf("%q is fine?", bad)
		}
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add("cpu  100 5 50 800 40 1 2 3 9 9\n")
	f.Add("cpu 9223372036854775807 9223372036854775807 1 1 1\n")
	f.Fuzz(func(t *testing.T, text string) {
		if busy, total, err := parseStat(text); busy < 0 || busy > total || err != nil && total != 0 {
			t.Errorf("%d of %d, %v", busy, total, err)
		}
	})
}

// A trace shows CPU usage as counters on the host process.
func TestCounters(t *testing.T) {
	r := New()
	r.samples = []sample{{r.began, 0, 0}, {r.began.Add(time.Second), 50, 200}, {r.began.Add(time.Second), 50, 200}}
	var out bytes.Buffer
	if err := r.Write(&out); err != nil {
		t.Fatal(err)
	}
	want := `{"name":"CPU busy %","ph":"C","ts":0,"pid":1,"tid":0,"args":{"busy":25}}],`
	if got := out.String(); !strings.Contains(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestSampleCPU(t *testing.T) {
	if _, err := os.Stat("/proc/stat"); err != nil {
		t.Skip("CPU samples are for Linux")
	}
	r := New()
	r.SampleCPU()()
	if len(r.cpu()) == 0 {
		t.Error("nothing was noted")
	}
	var none *Recorder
	none.SampleCPU()()
}
