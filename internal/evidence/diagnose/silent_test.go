package diagnose

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// apply adds objects that the test created at its start.
func (r *run) apply(t *testing.T, manifests ...string) {
	t.Helper()
	r.HasAllPods, r.HasAll = true, func(resource, _ string) bool { return resource != "" }
	for _, manifest := range manifests {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(manifest), o); err != nil {
			t.Fatal(err)
		}
		o.SetCreationTimestamp(metav1.NewTime(at(1)))
		r.Objects = append(r.Objects, ObjectOf(o, ""))
	}
}

// drop adds two pods, and a dropped packet between them at each of the times.
func (r *run) drop(seconds ...int) {
	r.pod("a/client", 1).Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.1"}}
	r.pod("a/web", 1).Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.2"}}
	packet := &history.Blocked{
		From: netip.MustParseAddr("10.0.0.1"), To: netip.MustParseAddrPort("10.0.0.2:80"),
		Protocol: "TCP", Policies: "Ingress a/deny a/dns",
	}
	for _, second := range seconds {
		r.Journal = append(r.Journal, history.Entry{Time: history.SecondsOf(at(second)), Blocked: packet})
	}
}

const (
	shop = `{apiVersion: v1, kind: Service, metadata: {namespace: a, name: shop},
  spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}}`
	scaledToZero = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: a, name: web},
  spec: {replicas: 0, template: {metadata: {labels: {app: web}}}}}`
	webhook = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: check},
  webhooks: [{clientConfig: {service: {namespace: a, name: shop}}}]}`
	addonCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: peers, managedFields: [{manager: kluster, operation: Apply}]},
  spec: {conversion: {webhook: {clientConfig: {service: {namespace: a, name: shop}}}}}}`
	webhookError = `failed calling webhook "check": Post "https://shop.a.svc:443/": connection refused`
)

func widgetWith(condition string) string {
	return `{apiVersion: example.com/v1, kind: Widget, metadata: {namespace: a, name: w},
  status: {conditions: [{` + condition + `}]}}`
}

func failWebhook(r *run) {
	r.request(operator, "a", 5, 500, webhookError)
	r.log("system/operator-1", 0, 5, reconcilerErrors(3, "a", webhookError)...)
	r.warn("operator", "Widget", "a/w", 5, 5, "Error creating: "+webhookError)
}

// silentFaults have one cause each, or none if want is empty.
var silentFaults = []struct {
	name    string
	objects []string
	happen  func(*run)
	want    string
}{
	{
		name: "a Service that selects nothing", objects: []string{shop},
		want: "reference: Service a/shop has no endpoints: no pod has the labels app=web",
	},
	{name: "a Service whose Deployment is scaled to zero", objects: []string{shop, scaledToZero}},
	{name: "a Service whose pods are not known", objects: []string{shop}, happen: func(r *run) { r.HasAllPods = false }},
	{
		name: "a Service with an unknown port name", objects: []string{shop},
		happen: func(r *run) { r.pod("a/web", 1).Labels = map[string]string{"app": "web"} },
		want:   "reference: Service a/shop has no endpoints: its pods have no port named http",
	},
	{
		name: "a webhook without endpoints", objects: []string{shop, scaledToZero, webhook}, happen: failWebhook,
		want: "reference: Service a/shop has no endpoints: it has no Ready pod; ValidatingWebhookConfiguration check needs it",
	},
	{
		name: "a webhook without a Service", objects: []string{webhook},
		want: "reference: ValidatingWebhookConfiguration check refers to Service a/shop, which does not exist",
	},
	{name: "an add-on that never had its webhook", objects: []string{addonCRD}},
	{
		name: "an add-on whose webhook was deleted", objects: []string{addonCRD},
		happen: func(r *run) { r.deleted("Service", "a/shop", -60, 5) },
		want:   "reference: CustomResourceDefinition peers refers to Service a/shop, which does not exist",
	},
	{name: "a webhook whose Service is not known", objects: []string{webhook}, happen: func(r *run) { r.HasAll = nil }},
	{
		name: "one error in a request, a log and an event", happen: failWebhook,
		want: "denied: " + operator + " could not create services in namespace a: " + webhookError,
	},
	{
		name: "a stalled resource", objects: []string{widgetWith(`type: Stalled, status: "True", message: no quota`)},
		want: "status: Widget a/w reports: no quota",
	},
	{
		name: "a resource that is not ready", objects: []string{widgetWith(`type: Ready, status: "False", reason: NoKey`)},
		want: "status: Widget a/w reports: Ready is False: NoKey",
	},
	{
		name:    "a resource that is just starting",
		objects: []string{widgetWith(`type: Ready, status: "False", lastTransitionTime: "2026-01-02T03:09:59Z"`)},
	},
	{
		name:   "a pruned field",
		happen: func(r *run) { r.log("system/operator-1", 0, 5, `{"level":"info","msg":"unknown field \"status.x\""}`) },
		want:   `api-warning: the API server warned container system/operator-1/c: it dropped the unknown field "status.x"`,
	},
	{
		name:   "a deprecation",
		happen: func(r *run) { r.log("system/operator-1", 0, 5, "W0102 1 warnings.go:70] v1 Endpoints is deprecated") },
	},
	{
		name: "dropped connections", happen: func(r *run) { r.drop(2, 3, 90) },
		want: "network-policy: NetworkPolicy a/deny, a/dns dropped ingress from pod a/client to pod a/web on TCP port 80",
	},
	{name: "a new pod's first packet", happen: func(r *run) { r.drop(2) }},
	{
		name: "why a namespace is stuck",
		happen: func(r *run) {
			r.object("Namespace", "/spec", 1).Deleted = at(585)
			bucket := r.object("Bucket", "spec/b", 1)
			bucket.Deleted, bucket.Finalizers = at(590), []string{"example.com/empty"}
			r.log("system/operator-1", 0, 595, reconcilerErrors(3, "spec", "key not found")...)
		},
		want: "log-errors: container system/operator-1/c logged an error: Reconciler error: key not found (3 times)",
	},
}

func TestSilentFaults(t *testing.T) {
	for _, tc := range silentFaults {
		t.Run(tc.name, func(t *testing.T) {
			r := newRun()
			r.apply(t, tc.objects...)
			if tc.happen != nil {
				tc.happen(r)
			}
			if diff := cmp.Diff(tc.want, strings.Join(causesOf(r), "\n")); diff != "" {
				t.Errorf("causes (-want +got):\n%s", diff)
			}
		})
	}
}

func TestReasonOfAnExit(t *testing.T) {
	for _, tc := range []struct {
		name  string
		lines []string
		want  int
	}{
		{"Go's flags", []string{"flag provided but not defined: -x", "Usage of /m:", "  -v", "    INFO or ERROR"}, 0},
		{"any line before the usage", []string{"hello", "too few arguments", "Usage: m FILE", "Options:"}, 1},
		{"argparse", []string{"usage: m [-h]", "m: error: unrecognized arguments: -x"}, 1},
		{"Java", []string{"hello", "java.io.IOException: no x", "\tat Main.main(Main.java:1)"}, 1},
		{"Node.js", []string{"TypeError: x is null", "    at main (a.js:1)", "Node.js v22"}, 0},
		{"Rust", []string{"thread 'main' (7) panicked at a.rs:1:1:", "note: run with RUST_BACKTRACE=1"}, 0},
		{"a clean-up", []string{"cannot open /data", "shutting down"}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := newRun()
			r.log("a/p", 0, 5, tc.lines...)
			if got, want := r.Logs[0].lastWords().message, tc.lines[tc.want]; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestFaultExcusesOnlyWhatItCanCause(t *testing.T) {
	for _, tc := range []struct {
		name, reason string
		reach        history.Reach
		crashes      int
	}{
		{name: "its node", reach: history.Reach{Nodes: []string{"n"}}},
		{name: "another node", reach: history.Reach{Nodes: []string{"m"}}, crashes: 1},
		{name: "its pod", reach: history.Reach{Pods: []string{"system/operator-1"}}},
		{name: "another pod", reach: history.Reach{Pods: []string{"system/app=web"}}, crashes: 1},
		{name: "an OOM kill", reason: ReasonOOM, crashes: 1},
		{name: "an OOM kill under memory pressure", reason: ReasonOOM, reach: history.Reach{Memory: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := newRun()
			r.note(5, history.Disruption{Text: "fault", Fault: "id", After: time.Minute, Reach: &tc.reach})
			ended := r.exit("system/operator-1", 0, 10, 137).Exit
			ended.Node, ended.Reason = "n", tc.reason
			if got := Crashes(r.Facts); len(got) != tc.crashes {
				t.Errorf("got %+v, want %d crashes", got, tc.crashes)
			}
		})
	}
}
