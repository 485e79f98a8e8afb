package logdump

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

// leased is when the test of the fake cluster began.
var leased = time.Now().UTC().Add(-time.Minute).Truncate(time.Second)

func lines(t *testing.T, entries ...history.Entry) string {
	t.Helper()
	var b bytes.Buffer
	for _, e := range entries {
		e.Time = history.SecondsOf(leased.Add(30 * time.Second))
		if err := json.NewEncoder(&b).Encode(e); err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}

// historyOf returns the output of read_history.
func historyOf(t *testing.T, entries ...history.Entry) string {
	t.Helper()
	return lines(t, entries...) + fmt.Sprintf(`{"now":%f,"began":%d,"recording":true}`, history.SecondsOf(time.Now()), leased.Unix())
}

func deletedEntry(key string, value []byte) history.Entry {
	return history.Entry{Deleted: &history.Deleted{Key: key, Requested: leased.Add(20 * time.Second), Value: value}}
}

// stored returns the entry of a deleted core object, encoded as the API server does.
func stored(t *testing.T, key string, object runtime.Object) history.Entry {
	t.Helper()
	codec := scheme.Codecs.EncoderForVersion(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), corev1.SchemeGroupVersion)
	value, err := runtime.Encode(codec, object)
	if err != nil {
		t.Fatal(err)
	}
	return deletedEntry(key, value)
}

func logLine(message string) string {
	return leased.Add(10*time.Second).Format(time.RFC3339) + " stderr F " + message + "\n"
}

// markup is text from the cluster that must stay text.
const markup = `<img src=x onerror=alert(1)></pre><script>alert(2)</script>`

// failedTest returns a cluster whose test has failed and deleted its namespace "spec".
func failedTest(t *testing.T) *lab {
	t.Helper()
	meta := metav1.ObjectMeta{Namespace: "spec", Name: "web", UID: "gone", CreationTimestamp: metav1.NewTime(leased)}
	warning := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "spec", UID: "event"}, Type: "Warning", Reason: "FailedMount", Message: markup + secrets,
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "spec", Name: "web", UID: "gone"},
		Source:         corev1.EventSource{Component: "kubelet"}, LastTimestamp: metav1.NewTime(leased.Add(5 * time.Second)),
	}
	deleted := lines(t,
		stored(t, "/registry/pods/spec/web", &corev1.Pod{ObjectMeta: meta, Status: corev1.PodStatus{Phase: corev1.PodPending}}),
		stored(t, "/registry/events/spec/e", warning),
		stored(t, "/registry/secrets/spec/web", &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"k": []byte("planted-secret")}}),
		deletedEntry("/registry/example.com/widgets/spec/w", []byte(`{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"namespace":"spec","name":"w"},"status":{"restarts":3}}`)),
	)
	exit := &history.Exit{ID: "1", Node: "a", Namespace: "x", Pod: "p", PodUID: "uid", Container: "c", Code: 2, Finished: leased.Add(10 * time.Second)}
	fault := &history.Disruption{Text: "latency of a", Fault: "id"}
	l := newLab(t, output{
		"a: kluster read_history": historyOf(t, history.Entry{Exit: exit}, history.Entry{Disruption: fault}),
		"a: kluster read_deleted": deleted, "b: kluster read_deleted": deleted,
		"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain("x_p_uid/c/1.log", logLine("started again"))),
		"a: nodes.sh pack_logs " + history.Dir: podTar(t,
			plain("x_p_uid/c/0.log", strings.Repeat(logLine("fine"), 50)+logLine("panic: "+markup)), plain("x_p_uid/c/1.log", "a stale copy")),
		"a: nodes.sh denied_requests": fmt.Sprintf(`{"auditID":"a1","verb":"get","user":{"username":"u"},"objectRef":{"resource":"pods","namespace":"other"},`+
			`"responseStatus":{"code":403,"message":"no"},"stageTimestamp":%q}`, leased.Add(time.Second).Format(time.RFC3339)),
	})
	l.machines[1].Role = "control-plane"
	l.api = cluster()
	return l
}

func TestExportHasWhatTheTestDeleted(t *testing.T) {
	s, got := failedTest(t).export(t)
	for name, want := range map[string]string{
		"api/deleted/pods.yaml": "phase: Pending", "api/deleted/secrets.yaml": "(redacted, 14 bytes)", "api/deleted/widgets.example.com.yaml": "restarts: 3",
		"api/events.txt": "FailedMount spec pod/web", "nodes/a/pods/x_p_uid/c/0.log": "panic: ", "nodes/a/pods/x_p_uid/c/1.log": "started again",
		"timeline.txt": "fault   - latency of a", "index.html": "Deleted, was Pending",
	} {
		if strings.Count(got[name], want) != 1 {
			t.Errorf("%s does not have %q once: %q", name, want, got[name])
		}
	}
	checkNoSecrets(t, got)
	if strings.Contains(got["index.html"], "<img") || len(s.Missing) > 0 || !s.Began.Equal(leased) {
		t.Errorf("missing %q, began %v, page:\n%s", s.Missing, s.Began, got["index.html"])
	}
	var shown []string
	for _, c := range s.Causes {
		shown = append(shown, string(c.Kind)+" "+strings.Split(got[c.File], "\n")[c.LineNumber-1])
	}
	want := []string{"panic " + strings.TrimSpace(logLine("panic: "+markup)), "denied " + got["nodes/a/denied.log"], "waiting     name: web"}
	if !slices.Equal(shown, want) {
		t.Errorf("the causes point to %q, want %q", shown, want)
	}
}

func TestExportOfSomeNamespaces(t *testing.T) {
	s, got := failedTest(t).export(t, func(o *Options) { o.Namespaces = []string{"spec"} })
	if len(s.Causes) != 1 || got["api/deleted/pods.yaml"] == "" || got["api/pods.yaml"] != "" || got["nodes/a/pods/x_p_uid/c/0.log"] != "" {
		t.Errorf("causes %q, files %v", texts(s), s.Files)
	}
}

func TestExportSaysWhatTheHistoryLacks(t *testing.T) {
	l := newLab(t, output{
		"a: kluster read_history": historyOf(t, history.Entry{Dropped: "x_p_uid/c"}, history.Entry{Dropped: "x_p_uid/c"}, history.Entry{Dropped: history.DeletedFile}),
		"a: kluster read_deleted": lines(t, deletedEntry("/registry/secrets/x/s", []byte("k8s:enc:aescbc:v1:key:xyz"))),
		"b: kluster read_history": `{"now":1767323045,"began":0,"recording":false}`,
	})
	l.api = cluster()
	s, _ := l.export(t)
	want := []string{
		"api/deleted: 1 object(s) are encrypted in etcd or unreadable, including /registry/secrets/x/s",
		"api/deleted: the oldest objects were dropped at the limit of 64 MiB",
		"logs of deleted pods, deleted objects and earlier crashes: the node image is from an older kluster, which does not keep them; create the cluster again",
		"nodes/a/pods: the node dropped the oldest logs of 1 container(s), including x_p_uid/c, at the limit of 32 MiB each and 128 MiB in all",
	}
	if !slices.Equal(s.Missing, want) {
		t.Errorf("missing:\n%s", strings.Join(s.Missing, "\n"))
	}
}

// The clock of a VM falls behind while its host sleeps.
func TestSinceIsOnTheNodesClock(t *testing.T) {
	now := time.Now().Add(-2 * time.Hour)
	line := func(age time.Duration) string {
		return now.Add(-age).Format(time.RFC3339) + " stdout F " + age.String() + "\n"
	}
	l := newLab(t, output{
		"a: kluster read_history":             fmt.Sprintf(`{"now":%d,"recording":true}`, now.Unix()),
		"a: nodes.sh pack_logs /var/log/pods": podTar(t, plain("x_p_uid/c/0.log", line(time.Hour)+line(time.Minute))),
	})
	_, got := l.export(t, func(o *Options) { o.Since = time.Now().Add(-30 * time.Minute) })
	if log := got["nodes/a/pods/x_p_uid/c/0.log"]; log != line(time.Minute) {
		t.Errorf("log = %q", log)
	}
}

func TestCrashesWaitForTheKubeletsReport(t *testing.T) {
	l := failedTest(t)
	api := cluster()
	api["/api/v1/pods"] = podWith(`{"name":"d","containerID":"containerd://2","state":{"running":{}}}`)
	l.api = api
	handle, asked := l.Handle, new(atomic.Int32)
	l.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if n.Name == "a" && slices.Contains(cmd.Args, "ps") && asked.Add(1) == 2 {
			fmt.Fprintln(cmd.Stdout, "2") // the status and the runtime agree
		}
		return handle(ctx, n, cmd)
	}
	l.stop(t, "b")
	crashes, missing, err := Crashes(t.Context(), l.options(t))
	if err != nil || len(crashes) != 1 || crashes[0].Kind != "panic" || *crashes[0].ExitCode != 2 || asked.Load() != 2 {
		t.Errorf("crashes = %+v, %v after %d looks", crashes, err, asked.Load())
	}
	if len(missing) != 1 || !strings.HasPrefix(missing[0], "b: ") {
		t.Errorf("missing = %q", missing)
	}

	l.stop(t, "a")
	if crashes, _, err := Crashes(t.Context(), l.options(t)); err == nil {
		t.Errorf("a stopped cluster has the crashes %+v, want an error", crashes)
	}
}

func TestCrashesNeedTheAPIUnlessAFaultIsActive(t *testing.T) {
	for after, wantErr := range map[time.Duration]bool{time.Hour: false, -time.Hour: true} {
		fault := history.Entry{Disruption: &history.Disruption{Fault: "id", After: after}}
		l := newLab(t, output{"a: kluster read_history": historyOf(t, fault)})
		if _, _, err := Crashes(t.Context(), l.options(t)); (err != nil) != wantErr {
			t.Errorf("with a fault that ends after %v, the error is %v", after, err)
		}
	}
}

func TestCrashesFailIfANodeIsUnseen(t *testing.T) {
	l := newLab(t, output{})
	l.stop(t, "b")
	if _, _, err := Crashes(t.Context(), l.options(t)); err == nil || !strings.Contains(err.Error(), "cannot check all nodes for crashes: b: ") {
		t.Errorf("got the error %v, want one that names the node b", err)
	}
}
