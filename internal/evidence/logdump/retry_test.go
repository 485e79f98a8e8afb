package logdump

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestEachPartIsRetriedAndFailsAlone(t *testing.T) {
	for _, tc := range []struct {
		name, path string
		failures   int32
		missing    string
	}{
		{"a stall", "/api", 2, ""},
		{"no nodes", "/api/v1/nodes", 99, "api/nodes.txt"},
		{"no Secrets", "/api/v1/secrets", 99, withheld},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLab(t, output{})
			l.api = failing(cluster(), tc.path, http.StatusGatewayTimeout, tc.failures)
			s, got := l.export(t, func(o *Options) { o.Output = []byte("the test's output") })
			if got["api/pods.yaml"] == "" || got["api/events.txt"] == "" {
				t.Errorf("got the files %v, want the pods and the events", s.Files)
			}
			said := strings.Contains(s.MissingText(), tc.missing) && strings.Contains(got[PageFile], tc.missing)
			if !said || tc.missing == "" && len(s.Missing) > 0 {
				t.Errorf("got the missing parts %q, want %q", s.Missing, tc.missing)
			}
		})
	}
}

func TestOverloadedHostIsOneCause(t *testing.T) {
	l := newLab(t, output{"a: nproc": "2\n142.10 90.00 50.00 9/900 1\n", "b: nproc": "2\n143.10 90.00 50.00 9/900 1\n"})
	l.api = cluster()
	s, _ := l.export(t)
	want := []string{"host-overload the host is overloaded: its load average is 142 on 2 CPUs"}
	if !slices.Equal(texts(s), want) {
		t.Errorf("got %q, want %q", texts(s), want)
	}
}
