package kubernetes

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"
	ktesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// The contract tests, and all other tests that need a kubelet, are in test/hostcluster.

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// on returns a provider whose fake host cluster has the given objects and no controllers.
func on(t *testing.T, objects ...runtime.Object) *Provider {
	t.Helper()
	engine := providertest.New()
	img, err := providertest.Image(nil, nil)
	must(t, err)
	must(t, engine.LoadImage(t.Context(), "kluster/node:1", img, nil))
	p, err := configure(Options{Builder: engine, Credentials: engine.Credentials})
	must(t, err)
	p.api, p.config = fake.NewClientset(objects...), &rest.Config{}
	return p
}

func specOf(role nodespec.Role) provider.NodeSpec {
	return provider.NodeSpec{Name: "c-" + string(role), Image: "kluster/node:1", Labels: map[string]string{nodespec.LabelCluster: "c", nodespec.LabelRole: string(role)}}
}

var ofC = provider.Selector{nodespec.LabelCluster: "c"}

func TestLeftoversRefusesEmptySelector(t *testing.T) {
	p := on(t)
	must(t, errorOf(p.CreateNode(t.Context(), specOf(nodespec.RoleWorker))))
	if left, err := p.Leftovers(t.Context(), nil); !errors.Is(err, errEmptySelector) || len(left) > 0 {
		t.Errorf("got %q, %v; want %v", left, err, errEmptySelector)
	}
}

func TestUnmanagedNamespaceIsUntouched(t *testing.T) {
	p := on(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kluster-c"}})
	if _, err := p.CreateNode(t.Context(), specOf(nodespec.RoleWorker)); failure.Code(err) != failure.CodeHost {
		t.Errorf("got %v", err)
	}
	must(t, p.Remove(t.Context(), ofC))
	must(t, errorOf(p.api.CoreV1().Namespaces().Get(t.Context(), "kluster-c", metav1.GetOptions{})))
}

func TestPodNeverPullsLocalImageAndHidesPasswords(t *testing.T) {
	p, spec := on(t), specOf(nodespec.RoleWorker)
	spec.Env = map[string]string{"HTTP_PROXY": "http://me:hidden@proxy.example"}
	must(t, errorOf(p.CreateNode(t.Context(), spec)))
	set, err := p.api.AppsV1().StatefulSets("kluster-c").Get(t.Context(), "worker", metav1.GetOptions{})
	must(t, err)
	if got := set.Spec.Template.Spec.Containers[0].ImagePullPolicy; got != corev1.PullNever {
		t.Errorf("an image that no registry has is pulled: %s", got)
	}
	records, err := p.records(t.Context(), ofC)
	must(t, err)
	if text := string(encode.JSON([]any{set, records})); strings.Contains(text, "hidden") || !strings.Contains(text, "HTTP_PROXY") {
		t.Errorf("got %s", text)
	}
}

func TestLockIsRenewedUntilItIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // fails if the renewal goroutine keeps running
		p := on(t)
		must(t, errorOf(p.CreateNode(t.Context(), specOf(nodespec.RoleLock))))
		if _, err := p.CreateNode(t.Context(), specOf(nodespec.RoleLock)); !errors.Is(err, provider.ErrNameTaken) {
			t.Errorf("a second lock: %v", err)
		}
		wait.For(t.Context(), 3*leaseDuration)
		if nodes, err := p.Nodes(t.Context(), ofC); err != nil || !nodes[0].HeldUntil.After(time.Now()) {
			t.Errorf("got %+v, %v", nodes, err)
		}
		must(t, p.Remove(t.Context(), ofC))
		wait.For(t.Context(), leaseDuration)
	})
}

// TestRecordOfVersion1 pins the record format that existing host clusters store.
func TestRecordOfVersion1(t *testing.T) {
	r, err := recordOf(&corev1.ConfigMap{Data: map[string]string{"record.v1.json": `{"name": "c-worker-1", "labels": {"a": "b"}, "image": "i", "addrs": ["172.29.0.3"],
		"ports": [{"NodePort": 1, "HostPort": 2}], "pod": {"hostname": "c-worker-1"}, "claim": true, "wanted": "stopped", "exitCode": 137}`}})
	must(t, err)
	want := provider.Node{
		Name: "c-worker-1", Labels: map[string]string{"a": "b"}, Image: "i", Addrs: []netip.Addr{netip.MustParseAddr("172.29.0.3")},
		Ports: []provider.Port{{NodePort: 1, HostPort: 2}}, State: provider.StateStopped, ExitCode: 137,
	}
	if got := r.node(nil); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestPodOfDeadHostNodeDoesNotRun(t *testing.T) {
	pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: container, Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}}}
	if !isRunning(pod) {
		t.Error("one whose API server is not ready yet does not run")
	}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: corev1.ConditionFalse}}
	if isRunning(pod) {
		t.Error("it runs")
	}
}

func TestHostContext(t *testing.T) {
	config := api.NewConfig()
	for _, name := range []string{"me@big", "kluster-a@me@big"} {
		config.Clusters[name], config.Contexts[name] = &api.Cluster{Server: "http://api.example/" + name}, &api.Context{Cluster: name}
	}
	file := filepath.Join(t.TempDir(), "config")
	t.Setenv(kubeconfigVariable, file)
	for _, test := range []struct{ current, named, want string }{
		{"me@big", "", "me@big"}, {"kluster-a@me@big", "", "me@big"}, {"me@big", "kluster-a@me@big", "kluster-a@me@big"},
	} {
		config.CurrentContext = test.current
		must(t, clientcmd.WriteToFile(*config, file))
		p := &Provider{opt: Options{Context: test.named}}
		if got, err := p.loadConfig(); err != nil || p.Name() != test.want || got.Host != "http://api.example/"+test.want {
			t.Errorf("%+v: got %s, %v", test, p.Name(), err)
		}
	}
}

func TestSerialsNeverDecrease(t *testing.T) {
	var stored []byte
	for i, step := range []struct {
		file    string
		pending bool
		want    string
	}{{"a", true, "1"}, {"a", false, "1"}, {"ab", false, ""}, {"ab", true, "2"}} {
		more, err := providertest.Tar(providertest.File{Header: tar.Header{Name: step.file}, Data: []byte{byte(i)}})
		must(t, err)
		stored, err = merge(stored, "/etc", more, step.pending)
		must(t, err)
		one, err := extract(stored, "/etc/"+step.file)
		must(t, err)
		got, err := readTree(one, "")
		if e := got[step.file]; err != nil || len(got) != 1 || e.PAXRecords[nodespec.PodSerial] != step.want || e.data[0] != byte(i) {
			t.Errorf("%+v: got %v, %v", step, got, err)
		}
	}
	if _, err := extract(stored, "/et"); !errors.Is(err, provider.ErrNotFound) {
		t.Errorf("got %v", err)
	}
}

func TestForwardSkipsPodsThatHangOrFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := &bytes.Buffer{}
		dial := func(pod string) (io.ReadWriter, error) {
			switch pod {
			case "well":
				return want, nil
			case "hangs":
				<-t.Context().Done()
			}
			return nil, io.EOF
		}
		if got, err := firstOf(t.Context(), []string{"hangs", "fails", "well"}, dial); got != want {
			t.Errorf("got %v", err)
		}
		if _, err := firstOf(t.Context(), []string{"fails", "fails"}, dial); !errors.Is(err, io.EOF) {
			t.Errorf("got %v", err)
		}
	})
}

func TestExamineUnsupportedHost(t *testing.T) {
	machine := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "old"}, Status: corev1.NodeStatus{
		NodeInfo:    corev1.NodeSystemInfo{OperatingSystem: "linux", KernelVersion: "3.10.0-1160.el7.x86_64"},
		Allocatable: corev1.ResourceList{"pods": resource.MustParse("110"), "cpu": resource.MustParse("2"), "memory": resource.MustParse("1Gi")},
	}}
	busy := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "old", Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: controlPlaneRequests}}}}}
	p := on(t, machine, busy)
	p.api.(*fake.Clientset).PrependReactor("create", "*", func(a ktesting.Action) (bool, runtime.Object, error) {
		switch o := a.(ktesting.CreateAction).GetObject().(type) {
		case *authorizationv1.SelfSubjectAccessReview:
			o.Status.Allowed = o.Spec.ResourceAttributes.Subresource != "exec"
			return true, o, nil
		case *corev1.Pod:
			return true, nil, errors.New("no privileged pods")
		}
		return false, nil, nil
	})
	var got []string
	for _, f := range p.Examine(t.Context()) {
		if f.Advice != "" {
			got = append(got, fmt.Sprint(f.Found, " ", f.Fatal))
		}
	}
	want := []string{
		"missing permissions: create pods/exec true", "no privileged pods true", "host node old runs kernel 3.10.0-1160.el7.x86_64, which is too old true",
		"no registry configured false", "no default StorageClass false", "1 control planes or 2 workers on 1 host nodes false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestRangesAround(t *testing.T) {
	got := rangesAround([]string{"10.244.1.0/24", "10.244.2.7", "node-1", "None", "", "10.96.0.0/12", "fd00::1"})
	if fmt.Sprint(got) != "[10.96.0.0/12 10.244.0.0/16]" {
		t.Errorf("got %v", got)
	}
}

func TestNamesWithDots(t *testing.T) {
	if got := objectName("kluster-v1.37"); len(validation.IsDNS1123Label(got)) > 0 || got == objectName("kluster-v1-37") {
		t.Errorf("got %q", got)
	}
}

func TestPodThatCannotStartIsNotWaitedFor(t *testing.T) {
	for end, want := range map[corev1.ContainerStateTerminated]string{
		{ExitCode: 255, Reason: "Error", Message: "exec format error"}: "exec format error",
		{ExitCode: 2, Message: "usage: kluster-node COMMAND"}:          "too old",
		{ExitCode: 255, Reason: "Unknown"}:                             "<nil>",
		{ExitCode: 129}:                                                "<nil>",
	} {
		statuses := []corev1.ContainerStatus{{Name: container, LastTerminationState: corev1.ContainerState{Terminated: &end}}}
		if got := fmt.Sprint(permanentFailure(&corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: statuses}})); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s", end, got)
		}
	}
}
