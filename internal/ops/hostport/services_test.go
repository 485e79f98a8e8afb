package hostport

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// notes records the notes that an operation prints.
type notes struct {
	status.Reporter
	text string
}

func (n *notes) Note(format string, args ...any) { n.text += fmt.Sprintf(format+"\n", args...) }

const adminConf = `{"apiVersion": "v1", "kind": "Config", "current-context": "c",
"clusters": [{"name": "c", "cluster": {"server": "https://c-lb:6443", "certificate-authority-data": "YQ=="}}],
"users": [{"name": "c", "user": {"client-certificate-data": "YQ==", "client-key-data": "YQ=="}}],
"contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}`

// withServices returns a lab whose API server has the given Services.
func withServices(t *testing.T, services ...runtime.Object) (*lab, *fake.Clientset, *notes) {
	t.Helper()
	l, client, printed := newLab(t), fake.NewClientset(services...), &notes{Reporter: status.Discard}
	if err := l.WriteFile("c-1", cluster.AdminConf, []byte(adminConf)); err != nil {
		t.Fatal(err)
	}
	l.env.Reporter = printed
	l.env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) { return client, nil, nil }
	return l, client, printed
}

func loadBalancerService(name, ip string, port int32) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer, Ports: []corev1.ServicePort{{Port: port}}},
		Status:     corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: []corev1.LoadBalancerIngress{{IP: ip}}}},
	}
}

func (l *lab) addPort(ctx context.Context, text string) ([]Info, error) {
	ports, err := clusterconfig.CheckPorts([]string{text}, "default")
	if err != nil {
		return nil, err
	}
	return Add(ctx, l.env, "c", ports)
}

func TestPortToNamedService(t *testing.T) {
	l, client, printed := withServices(t, loadBalancerService("web", "172.28.0.128", 80), loadBalancerService("web2", "172.28.0.129", 80))
	added, err := l.addPort(t.Context(), "0:svc/web2:80")
	if err != nil || added[0].Service != "default/web2" || printed.text != "" {
		t.Fatalf("got %+v, %v, printed %q", added, err, printed.text)
	}
	config, err := l.ReadFile("c-port-1", nodespec.LoadBalancerConfig)
	if text := string(config); err != nil || !strings.Contains(text, "172.28.0.129:80") || strings.Contains(text, "172.28.0.128") {
		t.Errorf("haproxy must forward only to web2: %v\n%s", err, text)
	}
	first := published
	first.Service = "default/web"
	l.wantPorts(t, first, added[0])

	if err := client.CoreV1().Services("default").Delete(t.Context(), "web2", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	added[0].Service = ""
	l.wantPorts(t, first, added[0])
	if !strings.Contains(printed.text, "no longer forwards to Service default/web2") {
		t.Errorf("printed %q", printed.text)
	}
}

func TestPortWaitsForServiceAddress(t *testing.T) {
	l, client, _ := withServices(t, loadBalancerService("web", "172.28.0.128", 80))
	lists := 0
	client.PrependReactor("list", "services", func(ktesting.Action) (bool, runtime.Object, error) {
		lists++
		return lists == 1, &corev1.ServiceList{Items: []corev1.Service{*loadBalancerService("web", "", 80)}}, nil
	})
	if added, err := l.addPort(t.Context(), "0:svc/web:80"); err != nil || added[0].Service != "default/web" {
		t.Errorf("got %+v, %v", added, err)
	}
}

func TestPortToUnsuitableService(t *testing.T) {
	internal := loadBalancerService("db", "", 80)
	internal.Spec.Type = corev1.ServiceTypeClusterIP
	l, _, _ := withServices(t, internal, loadBalancerService("web", "172.28.0.128", 80))
	for text, want := range map[string]string{
		"0:svc/db:80":       `Service "default/db" has the type ClusterIP, but a host port needs LoadBalancer`,
		"0:svc/shop/web:80": `LoadBalancer Service "shop/web" not found`,
		"0:svc/web:81":      `Service "default/web" has no TCP port 81`,
	} {
		if _, err := l.addPort(t.Context(), text); failure.Code(err) != failure.CodeUsage || err.Error() != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	if ports, err := List(t.Context(), l.env, "c"); err != nil || len(ports) != 1 {
		t.Errorf("got ports %+v, %v", ports, err)
	}
}

func TestPortWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"0:81":   "",
		"0:8080": "WARNING: no LoadBalancer Service has port 8080",
		"0:80":   "WARNING: several Services have port 80 (default/a, default/b)",
		"0:82":   "does not reach Service default/far",
	} {
		l, _, printed := withServices(t, loadBalancerService("a", "172.28.0.128", 80), loadBalancerService("b", "172.28.0.129", 80),
			loadBalancerService("only", "172.28.0.130", 81), loadBalancerService("far", "172.28.0.180", 82))
		_, err := l.addPort(t.Context(), text)
		if err != nil || !strings.Contains(printed.text, want) || want == "" && printed.text != "" || strings.Contains(printed.text, "%!") {
			t.Errorf("%s: %v, printed %q, want %q", text, err, printed.text, want)
		}
	}
}

func TestPortNamesTheTypeOfAService(t *testing.T) {
	web := loadBalancerService("web", "", 80)
	web.Spec.Type = corev1.ServiceTypeClusterIP
	l, _, _ := withServices(t, web)

	_, err := l.addPort(t.Context(), "0:svc/web:80")

	got := fmt.Sprint(err, failure.Hints(err))
	if !strings.Contains(got, "has the type ClusterIP") || !strings.Contains(got, "kubectl patch service web -n default") {
		t.Errorf("got %s, want the type and the command that changes it", got)
	}
}

func TestPortNamesAServiceWithoutReadyPods(t *testing.T) {
	endpoints := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", Labels: map[string]string{discoveryv1.LabelServiceName: "web"}},
		Endpoints:  []discoveryv1.Endpoint{{Conditions: discoveryv1.EndpointConditions{Ready: new(false)}}},
	}
	l, _, printed := withServices(t, loadBalancerService("web", "172.28.0.128", 80), endpoints)

	_, err := l.addPort(t.Context(), "0:svc/web:80")

	if want := "Service default/web has no ready pod"; err != nil || !strings.Contains(printed.text, want) {
		t.Errorf("got the error %v and the notes %q, want %q", err, printed.text, want)
	}
}
