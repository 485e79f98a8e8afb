package logdump

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

func secretOf(values ...string) *corev1.Secret {
	secret := &corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, Data: map[string][]byte{}}
	for i, value := range values {
		secret.Data[strconv.Itoa(i)] = []byte(value)
	}
	return secret
}

func clusterWithSecret(secret *corev1.Secret) answers {
	api := cluster()
	api["/api/v1/secrets"] = fmt.Sprintf(`{"kind":"SecretList","apiVersion":"v1","items":[%s]}`, encode.JSON(secret))
	return api
}

// randomValue returns a value that starts and ends with "~", which is in no other part of an export.
func randomValue(random *rand.Rand) string {
	const alphabet = "~~~abcXYZ019 \n\"'\\<&/+"
	value := fmt.Appendf(nil, "~%06d", random.IntN(1e6))
	for range random.IntN(1 << random.IntN(11)) {
		value = append(value, alphabet[random.IntN(len(alphabet))])
	}
	return string(value) + "~"
}

// splitLogs returns output as CRI runtimes and Docker log it, if their buffers end at random places.
func splitLogs(random *rand.Rand, text string) (cri, docker string) {
	const stamp = "2026-01-02T03:04:05Z"
	var criLog, dockerLog strings.Builder
	for line := range strings.Lines(text) {
		for line != "" {
			part := line[:min(len(line), 1+random.IntN(40))]
			line = line[len(part):]
			if line == "" {
				fmt.Fprintf(&criLog, "%s stdout F %s", stamp, part)
			} else {
				fmt.Fprintf(&criLog, "%[1]s stdout P %[2]s\n%[1]s stderr F .\n", stamp, part)
			}
			quoted, _ := json.Marshal(part)
			fmt.Fprintf(&dockerLog, `{"log":%s,"stream":"stdout","time":%q}`+"\n", quoted, stamp)
		}
	}
	return criLog.String(), dockerLog.String()
}

func TestNoValueOfASecretIsExported(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var values []string
			var printed strings.Builder
			for range 40 {
				value := randomValue(random)
				values = append(values, value)
				fmt.Fprintf(&printed, "[%s][%s]\n", value, base64.StdEncoding.EncodeToString([]byte(value)))
			}
			cri, docker := splitLogs(random, printed.String())
			l := newLab(t, output{
				"a: --unit=kubelet":                   printed.String(),
				"a: kluster read_deleted":             lines(t, stored(t, "/registry/secrets/x/gone", secretOf(values[20:]...))),
				"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain("x_p_u/c/0.log", cri), plain("x_p_u/d/0.log", docker)),
			})
			l.api = clusterWithSecret(secretOf(values[:20]...))
			_, got := l.export(t, func(o *Options) { o.Failure = "command: login " + values[0] })
			for name, text := range got {
				if _, leak, leaks := strings.Cut(text, "~"); leaks {
					t.Errorf("%s has a part of a value: ~%.40q", name, leak)
				}
			}
			for _, name := range []string{"kubelet.log", "pods/x_p_u/c/0.log", "pods/x_p_u/d/0.log"} {
				if left, want := leftOf(got["nodes/a/"+name]), strings.Repeat("[][]", len(values)); left != want {
					t.Errorf("%s keeps %q, want only the brackets", name, left)
				}
			}
		})
	}
}

// leftOf returns the messages of a log without the markers, and without the characters that are never redacted.
func leftOf(log string) string {
	var left strings.Builder
	for line := range strings.Lines(log) {
		_, message := diagnose.SplitLine([]byte(line))
		left.WriteString(message)
	}
	return regexp.MustCompile(`\(redacted\)|[\s."'\\]`).ReplaceAllString(left.String(), "")
}

// failing answers the first requests for a path with an error.
func failing(api http.Handler, path string, code int, times int32) http.HandlerFunc {
	var asked atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path && asked.Add(1) <= times {
			http.Error(w, "no", code)
			return
		}
		api.ServeHTTP(w, r)
	}
}

func TestOrdinarySecretsLeaveNamesAndDocuments(t *testing.T) {
	const (
		pods = `{"kind":"PodList","apiVersion":"v1","items":[{"kind":"Pod","apiVersion":"v1",
			"metadata":{"name":"postgres-0","namespace":"default","uid":"u"},
			"spec":{"containers":[{"name":"postgres","args":["postgres"]}]},
			"status":{"containerStatuses":[{"name":"postgres","state":{"waiting":{"reason":"CrashLoopBackOff"}}}]}}]}`
		logFile = "default_postgres-0_u/postgres/0.log"
	)
	for _, tc := range []struct{ key, wantBare string }{
		{key: "username", wantBare: "postgres"},
		{key: "password", wantBare: "(redacted)"},
	} {
		t.Run(tc.key, func(t *testing.T) {
			secret := secretOf("name: app\nnamespace: default\n")
			secret.Data[tc.key] = []byte("postgres")
			api := clusterWithSecret(secret)
			api["/api/v1/pods"] = pods
			log := plain(logFile, "postgres-0 logs in with postgres")
			l := newLab(t, output{"a: nodes.sh pack_logs /var/log/pods": podTar(t, log)})
			l.api = api

			_, got := l.export(t)

			for name, want := range map[string]string{
				"nodes/a/pods/" + logFile: "postgres-0 logs in with " + tc.wantBare,
				"summary.txt":             "container default/postgres-0/postgres ",
				"index.html":              `href="nodes/a/pods/` + logFile,
			} {
				if !strings.Contains(got[name], want) {
					t.Errorf("%s has %q, want %q in it", name, got[name], want)
				}
			}
			var list corev1.PodList
			if err := yaml.Unmarshal([]byte(got[podObjects]), &list); err != nil {
				t.Fatalf("%s does not parse: %v", podObjects, err)
			}
			pod, container := list.Items[0], list.Items[0].Spec.Containers[0]
			fields := []string{pod.Namespace, pod.Name, container.Name, container.Args[0]}
			if want := []string{"default", "postgres-0", "postgres", tc.wantBare}; !slices.Equal(fields, want) {
				t.Errorf("%s has the fields %q, want %q", podObjects, fields, want)
			}
		})
	}
}

func TestLogsStartAtTheLastReset(t *testing.T) {
	const logFile = "x_p_u/c/0.log"
	reset := leased.Add(500 * time.Millisecond)
	earlier := leased.Format(time.RFC3339) + " stdout F the value of an earlier test's Secret\n"
	log := earlier + logLine("this test")
	node := fmt.Sprintf(`{"now":%f,"reset":%f,"recording":true}`, history.SecondsOf(time.Now()), history.SecondsOf(reset))
	l := newLab(t, output{
		"a: kluster read_history":             node,
		"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain(logFile, log)),
		"a: journalctl":                       earlier,

		fmt.Sprintf("a: --since=@%d.5", leased.Unix()): logLine("this test"),
	})
	mark := plain(resetFile, "\n")
	mark.ModTime = leased
	archive := strings.NewReader(podTar(t, mark, plain("/var/log/pods/"+logFile, log)))
	if err := l.CopyTo(t.Context(), l.machines[1].ID, "/", archive); err != nil {
		t.Fatal(err)
	}
	l.stop(t, "b")

	s, got := l.export(t)

	for _, name := range []string{"a/pods/" + logFile, "a/journal.log", "b/pods/" + logFile} {
		if text, want := got["nodes/"+name], logLine("this test"); text != want {
			t.Errorf("%s has %q, want %q", name, text, want)
		}
	}
	if s.Since == nil || s.Since.Before(reset) {
		t.Errorf("the summary says that logs start at %v, want %v or later", s.Since, reset)
	}
}

func TestEarlierLogsAreLeftOutIfTheLastResetIsUnknown(t *testing.T) {
	const logFile = "x_p_u/c/0.log"
	l := newLab(t, output{})
	archive := strings.NewReader(podTar(t, plain("/var/log/pods/"+logFile, logLine("perhaps an earlier test"))))
	if err := l.CopyTo(t.Context(), l.machines[1].ID, "/", archive); err != nil {
		t.Fatal(err)
	}
	l.stop(t, "b")

	s, got := l.export(t, func(o *Options) { o.Provider = unreadableReset{o.Provider} })

	if text := got["nodes/b/pods/"+logFile]; text != "" {
		t.Errorf("got the log %q, want none", text)
	}
	if missing := fmt.Sprint(s.Missing); !strings.Contains(missing, "reading the time of its last reset") {
		t.Errorf("the summary lists %s as missing, want the cause", missing)
	}
}

// unreadableReset is a provider that cannot copy the mark of a node's last reset.
type unreadableReset struct{ provider.Provider }

func (p unreadableReset) CopyFrom(ctx context.Context, id, file string) (io.ReadCloser, error) {
	if file == resetFile {
		return nil, io.ErrUnexpectedEOF
	}
	return p.Provider.CopyFrom(ctx, id, file)
}

func TestSecretsThatAreReadLateAreHiddenToo(t *testing.T) {
	const value = "opensesame"
	log := plain("x_"+value+"_u/c/0.log", "said "+value)
	l := newLab(t, output{"a: nodes.sh pack_logs /var/log/pods": podTar(t, log)})
	l.api = failing(clusterWithSecret(secretOf(value)), "/api/v1/secrets", http.StatusForbidden, 1)
	s, got := l.export(t)
	if text := got["nodes/a/pods/x_(redacted)_u/c/0.log"]; text != "said (redacted)" {
		t.Errorf("got the log %q, want it redacted", text)
	}
	if strings.Contains(fmt.Sprint(got, s), value) {
		t.Error("the export has the value")
	}
}
