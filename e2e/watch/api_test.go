package watch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestFollowAPI(t *testing.T) {
	const broken = "[+]ping ok\n[-]etcd failed: reason withheld\n[-]poststarthook/x failed\nreadyz check failed\n"
	for name, test := range map[string]struct {
		down func(second int) bool
		how  func() (int, string, error)
		want []string
	}{
		"always ready": {down: func(int) bool { return false }},
		"a gap": {
			func(s int) bool { return s >= 10 && s < 15 }, func() (int, string, error) { return 500, broken, nil },
			[]string{"10s the API server was not ready for 5s, from 00:00:10 to 00:00:15: etcd failed: reason withheld, poststarthook/x failed"},
		},
		"too short to tell": {down: func(s int) bool { return s == 10 }, how: func() (int, string, error) { return 500, "", nil }},
		"gone to the end": {
			func(s int) bool { return s >= 50 }, func() (int, string, error) { return 0, "", fmt.Errorf("connection\nrefused") },
			[]string{`50s the API server was not ready for 10s, from 00:00:50 to 00:01:00, when the run ended: Get "http://api/readyz": connection refused`},
		},
		"it refuses to say": {down: func(int) bool { return true }, how: func() (int, string, error) { return 403, "no", nil }},
		"twice": {
			func(s int) bool { return s%20 < 3 && s > 0 && s < 60 && s >= 20 }, func() (int, string, error) { return 503, "", nil },
			[]string{
				"20s the API server was not ready for 3s, from 00:00:20 to 00:00:23: the server is currently unable to handle the request",
				"40s the API server was not ready for 3s, from 00:00:40 to 00:00:43: the server is currently unable to handle the request",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				sent := 0
				c := client(t, func(*http.Request) (int, string, error) {
					sent++
					if test.down(int(time.Since(began).Seconds())) {
						return test.how()
					}
					return 200, "ok", nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				reporter, texts := newReporter()
				(&api{Options: Options{Cluster: "c"}.withDefaults(), reporter: reporter}).follow(ctx, c)
				if diff := cmp.Diff(test.want, *texts, cmp.Transformer("nil", func(s []string) []string { return append([]string{}, s...) })); diff != "" {
					t.Errorf("incidents (-want +got):\n%s", diff)
				}
				if sent > 62 {
					t.Errorf("asked %d times in a minute", sent)
				}
			})
		})
	}
}

// TestLost checks that Options.Lost is called once when the API server stays down past the time
// limit, and never when the server recovers in time.
func TestLost(t *testing.T) {
	refused := func() (int, string, error) { return 0, "", errors.New("connection refused") }
	notReady := func() (int, string, error) { return 500, "[-]etcd failed: reason withheld\n", nil }
	for name, test := range map[string]struct {
		after time.Duration
		down  func(second int) bool
		how   func() (int, string, error)
		want  []string
	}{
		"it comes back": {down: func(s int) bool { return s >= 10 && s < 309 }, how: refused},
		"it stays away": {
			down: func(s int) bool { return s >= 10 }, how: refused,
			want: []string{`310s the API server of cluster c has not responded since 00:00:10 (5m00s): Get "http://api/readyz": connection refused`},
		},
		"away, back, away": {down: func(s int) bool { return s >= 10 && s != 200 }, how: refused, want: []string{
			`501s the API server of cluster c has not responded since 00:03:21 (5m00s): Get "http://api/readyz": connection refused`,
		}},
		"it answers, and is not ready": {
			down: func(s int) bool { return s >= 10 }, how: notReady,
			want: []string{"310s the API server of cluster c has not been ready since 00:00:10 (5m00s): etcd failed: reason withheld"},
		},
		"another bound": {
			after: 20 * time.Second, down: func(s int) bool { return s >= 10 }, how: refused,
			want: []string{`30s the API server of cluster c has not responded since 00:00:10 (20s): Get "http://api/readyz": connection refused`},
		},
		"refused all the time": {down: func(int) bool { return true }, how: func() (int, string, error) { return 403, "no", nil }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c := client(t, func(*http.Request) (int, string, error) {
					if test.down(int(time.Since(began).Seconds())) {
						return test.how()
					}
					return 200, "ok", nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
				defer cancel()
				reporter, _ := newReporter()
				var lost []string
				o := Options{Cluster: "c", LostAfter: test.after, Lost: func(err error) {
					lost = append(lost, fmt.Sprintf("%.0fs %v", time.Since(began).Seconds(), err))
				}}
				(&api{Options: o.withDefaults(), reporter: reporter}).follow(ctx, c)
				if diff := cmp.Diff(test.want, lost); diff != "" {
					t.Errorf("lost (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// TestOutageBehindLoadBalancer checks that dropped connections reveal an outage when a load
// balancer holds requests until the API server is back.
func TestOutageBehindLoadBalancer(t *testing.T) {
	const outage = "10s the API server was not ready for 4s, from 00:00:10 to 00:00:14: connections were dropped"
	for name, test := range map[string]struct {
		broken int // the second at which a connection drops
		back   int // the second at which responses resume
		want   []string
	}{
		"a restart":      {10, 14, []string{outage}},
		"a fast restart": {10, 11, []string{"10s connections to the API server were dropped at 00:00:10"}},
		"slow":           {0, 14, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c := client(t, func(*http.Request) (int, string, error) {
					if s := int(time.Since(began).Seconds()); s >= 10 && s < test.back {
						time.Sleep(time.Until(began.Add(time.Duration(test.back) * time.Second)))
					}
					return 200, "ok", nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				reporter, texts := newReporter()
				a := &api{Options: Options{Cluster: "c"}.withDefaults(), reporter: reporter}
				if test.broken > 0 {
					time.AfterFunc(time.Duration(test.broken)*time.Second, func() { a.connectionDropped(time.Now()) })
				}
				a.follow(ctx, c)
				if diff := cmp.Diff(test.want, *texts, cmp.Transformer("nil", func(s []string) []string { return append([]string{}, s...) })); diff != "" {
					t.Errorf("incidents (-want +got):\n%s", diff)
				}
			})
		})
	}
}
