package history

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The lines are version 1 of the format, as the agent and the scripts write it.
func TestParse(t *testing.T) {
	const text = `{"time":1767323045.250001,"disruption":{"text":"kill of n","fault":"abc","after":30000000000}}
{"time":1767323046,"exit":{"id":"c","code":7,"fini
{"time":1767323047,"deleted":{"key":"/registry/pods/x/p","revision":9,"requested":"2026-01-02T03:04:05Z","value":"e30="}}

{"time":1767323048,"dropped":"x_p_uid/c","later":true}`
	got := Parse([]byte(text))
	if len(got) != 3 {
		t.Fatalf("entries = %+v", got)
	}
	if at := got[0].Time.Time(); !at.Equal(time.UnixMicro(1767323045250001)) || got[0].Disruption.After != 30*time.Second {
		t.Errorf("first entry = %v, %+v", at, got[0].Disruption)
	}
	if d := got[1].Deleted; string(d.Value) != "{}" || d.Revision != 9 || got[2].Dropped != "x_p_uid/c" {
		t.Errorf("other entries = %+v, %+v", d, got[2])
	}
}

func TestExitsOf(t *testing.T) {
	ended := func(code int, more string) string {
		return fmt.Sprintf(`{"terminated":{"containerID":"id","exitCode":%d,"finishedAt":"2026-01-02T03:04:05Z"%s}}`, code, more)
	}
	const sidecar = `"initContainers":[{"name":"c","restartPolicy":"Always"}],"containers":[]`
	for name, test := range map[string]struct {
		metadata, spec, status string
		want                   []string // "attempt:code"
	}{
		"a crash":                 {status: `"restartCount":2,"state":` + ended(7, ""), want: []string{"2:7"}},
		"a crash before a wait":   {status: `"restartCount":2,"state":{"waiting":{}},"lastState":` + ended(7, ""), want: []string{"2:7"}},
		"a crash before a run":    {status: `"restartCount":2,"state":{"running":{}},"lastState":` + ended(7, ""), want: []string{"1:7"}},
		"a server that quits":     {spec: `"restartPolicy":"Always"`, status: `"state":` + ended(0, ""), want: []string{"0:0"}},
		"a job that is done":      {spec: `"restartPolicy":"OnFailure"`, status: `"state":` + ended(0, "")},
		"an init container":       {spec: `"restartPolicy":"Always","containers":[]`, status: `"state":` + ended(0, "")},
		"a container that's gone": {status: `"state":` + ended(137, `,"reason":"ContainerStatusUnknown"`)},
		"a stopped sidecar":       {spec: sidecar, status: `"state":` + ended(143, "")},
		"a crashed sidecar":       {spec: sidecar, status: `"restartCount":1,"lastState":` + ended(1, ""), want: []string{"0:1"}},
		"a deadline":              {spec: `"activeDeadlineSeconds":5`, status: `"state":` + ended(137, "")},
		"a crash before it":       {spec: `"activeDeadlineSeconds":6`, status: `"state":` + ended(1, ""), want: []string{"0:1"}},
		"a deleted pod": {
			metadata: `"deletionTimestamp":"2026-01-02T03:04:35Z","deletionGracePeriodSeconds":30`, status: `"state":` + ended(143, ""),
		},
		"the end of a deletion": {
			metadata: `"deletionTimestamp":"2026-01-02T03:04:07Z","deletionGracePeriodSeconds":0`, status: `"state":` + ended(143, ""),
		},
		"a crash before a deletion": {
			metadata: `"deletionTimestamp":"2026-01-02T03:04:36Z","deletionGracePeriodSeconds":30`, status: `"state":` + ended(1, ""), want: []string{"0:1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c"}}}}
			text := fmt.Sprintf(`{"metadata":{%s},"spec":{%s},"status":{"startTime":"2026-01-02T03:04:00Z","containerStatuses":[{"name":"c",%s}]}}`,
				test.metadata, test.spec, test.status)
			if err := json.Unmarshal([]byte(text), pod); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, e := range ExitsOf(pod) {
				got = append(got, fmt.Sprintf("%d:%d", e.Attempt, e.Code))
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("exits = %q, want %q", got, test.want)
			}
		})
	}
}

func TestMetadata(t *testing.T) {
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: appsv1.DeploymentSpec{Paused: true}}
	raw, err := deployment.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	envelope, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, Raw: raw}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	for _, stored := range []string{protobufPrefix + string(envelope), `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web"},"spec":{}}`} {
		got, err := Metadata([]byte(stored))
		if err != nil || got.Name != "web" || got.Kind != "Deployment" || got.APIVersion != "apps/v1" {
			t.Errorf("Metadata(%q) = %+v, %v", stored, got, err)
		}
	}
	for _, stored := range []string{"", "k8s:enc:aescbc:v1:key:xyz", protobufPrefix + "\xff"} {
		if got, err := Metadata([]byte(stored)); err == nil {
			t.Errorf("Metadata(%q) = %+v, want an error", stored, got)
		}
	}
}
