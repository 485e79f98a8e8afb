// Package reset_test saves checkpoints, changes clusters in hostile ways and resets them.
package reset_test

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestReset(t *testing.T) { harness.RunSuite(t, "kluster: checkpoint and reset") }

func init() { harness.GatherOnFailure() }

var inTime = NodeTimeout(harness.CreateTimeout)

//go:embed testdata/base.yaml
var baseManifest string

// subject is a cluster under test.
type subject struct {
	*harness.Cluster
	busybox string
	// want holds the objects at the time of the checkpoint.
	want map[string]unstructured.Unstructured
}

// create creates a cluster that is deleted after the spec or Ordered container.
func create(ctx context.Context, args ...string) *subject {
	GinkgoHelper()
	k, name := harness.New(), harness.Name("reset")
	DeferCleanup(k.Delete, name)
	return newSubject(ctx, k.Create(ctx, name, args...))
}

// lease leases a cluster of one node.
func lease(ctx context.Context) *subject {
	GinkgoHelper()
	return newSubject(ctx, harness.Lease(ctx, 1))
}

func newSubject(ctx context.Context, c *harness.Cluster) *subject {
	GinkgoHelper()
	return &subject{Cluster: c, busybox: c.Image(ctx, "busybox")}
}

// prepare installs testdata/base.yaml and saves a checkpoint.
func (s *subject) prepare(ctx context.Context) {
	GinkgoHelper()
	crd, rest, _ := strings.Cut(baseManifest, "---\n")
	s.apply(ctx, crd)
	s.kubectl(ctx, "wait --for condition=Established crd/widgets.example.com")
	s.apply(ctx, rest)
	s.kubectl(ctx, "wait --for condition=Available --timeout 5m --all --all-namespaces deployment")
	Expect(s.tryKubectl(ctx, "content", "-n base exec -i deploy/store -- tee /data/saved").Code).To(BeZero())
	s.checkpoint(ctx)
}

func (s *subject) checkpoint(ctx context.Context) {
	GinkgoHelper()
	s.run(ctx, "checkpoint")
	s.want = s.objects(ctx)
}

func (s *subject) run(ctx context.Context, args ...string) harness.Result {
	GinkgoHelper()
	return s.Must(ctx, append(args, "--cluster", s.Name)...)
}

func (s *subject) tryKubectl(ctx context.Context, stdin, line string) harness.Result {
	args := append([]string{"kubectl", "--cluster", s.Name, "--"}, strings.Fields(line)...)
	return s.RunIn(ctx, strings.NewReader(strings.ReplaceAll(stdin, "BUSYBOX", s.busybox)), args...)
}

func (s *subject) kubectl(ctx context.Context, line string) string {
	GinkgoHelper()
	r := s.tryKubectl(ctx, "", line)
	Expect(r.Code).To(BeZero(), r.String())
	return r.Stdout
}

func (s *subject) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	r := s.tryKubectl(ctx, manifest, "apply -f -")
	Expect(r.Code).To(BeZero(), r.String())
}

// result is the output of "kluster reset -o json".
type result struct {
	Checkpoint, Path, Reason string
	Hard                     bool
	Volumes                  []struct{ Action, Node, Path string }
	took                     time.Duration
}

// reset runs a command that resets the cluster, and then checks the objects through the API.
func (s *subject) reset(ctx context.Context, args ...string) (r result) {
	GinkgoHelper()
	out := s.run(ctx, append(args, "-o", "json")...)
	out.Decode(&r)
	r.took = out.Took
	Expect(r.Reason).NotTo(ContainSubstring("path was not enough"), "the reset gave up on the path that it chose")
	Expect(s.differences(ctx)).To(BeEmpty(), "after %s", out.Stderr)
	return r
}

func (s *subject) differences(ctx context.Context) string { return cmp.Diff(s.want, s.objects(ctx)) }

// noise matches the objects that docs/reset.md excludes from equality.
var noise = regexp.MustCompile(`^(events|leases/kube-[^/]*|componentstatuses|endpointslices)/|^secrets/kube-system/bootstrap-token-|^configmaps/kube-public/cluster-info$`)

// writtenByTests matches the conditions and resources that changes add to a status.
var writtenByTests = regexp.MustCompile(`example\.com/\w+`)

// objects lists all objects through the API. It shares no code with kluster's own comparison.
func (s *subject) objects(ctx context.Context) map[string]unstructured.Unstructured {
	GinkgoHelper()
	conf := rest.CopyConfig(s.Config)
	conf.WarningHandler, conf.QPS = rest.NoWarnings{}, -1
	client, all := must(dynamic.NewForConfig(conf)), map[string]unstructured.Unstructured{}
	listable := discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, must(s.Client.Discovery().ServerPreferredResources()))
	for resource := range must(discovery.GroupVersionResources(listable)) {
		for _, o := range must(client.Resource(resource).List(ctx, metav1.ListOptions{})).Items {
			key := path.Join(resource.Resource, o.GetNamespace(), o.GetName())
			if noise.MatchString(key) || o.GetAnnotations()[corev1.MirrorPodAnnotationKey] != "" {
				continue
			}
			o.SetResourceVersion("")
			o.SetManagedFields(nil)
			switch o.GetKind() {
			case "Widget", "Service", "Namespace", "ResourceQuota":
			case "PersistentVolumeClaim": // Kubernetes computes its conditions
				unstructured.RemoveNestedField(o.Object, "status", "conditions")
			case "Node", "Pod":
				o.Object["status"] = writtenByTests.FindAllString(fmt.Sprint(o.Object["status"]), -1)
			case "Endpoints":
				o.Object = nil
			default:
				delete(o.Object, "status")
			}
			all[key] = o
		}
	}
	return all
}

// works checks that a new pod is scheduled, resolves a Service's name and reaches the Service. The
// first answers must already be free of what changedPage and changedDNS leak.
func (s *subject) works(ctx context.Context) {
	GinkgoHelper()
	const script = `for i in $(seq 300); do wget -q -T 1 -O - http://web.base.svc.cluster.local/hello && break; sleep 0.2; done
		for i in 1 2 3 4; do ! nslookup -type=a leaked.cluster.local. >/dev/null || echo leaked name; done`
	logs := s.FinishPod(ctx, "default", harness.Pod("probe", "", harness.Command(s.busybox, "sh", "-c", script)))
	Expect(logs).To(And(HaveSuffix("hello"), Not(ContainSubstring("leaked"))))
}

// nodeState returns the checksums of the files in the nodes' volumes and of their configuration, and
// the state of their units.
func (s *subject) nodeState(ctx context.Context) map[string]string {
	GinkgoHelper()
	const script = `find /var/local-path-provisioner/* /etc/kubernetes/manifests /etc/containerd /etc/cni /var/lib/kubelet/config.yaml \
			/etc/systemd/system/kubelet* -print -type f -exec cksum {} + 2>/dev/null | sort
		systemctl is-active kubelet containerd kluster-network kluster-api-proxy; pgrep --runstates T --list-name . || true`
	state := map[string]string{}
	for _, n := range s.Nodes(ctx) {
		state[n.Name] = s.MustExec(ctx, n.Name, "sh", "-c", script)
	}
	return state
}

// containers returns the IDs of the running containers, by pod name. It leaves out the controller
// manager and the scheduler, which most resets restart.
func (s *subject) containers(ctx context.Context) map[string]string {
	GinkgoHelper()
	const list = `crictl ps -o json | jq -r '.containers[] | .labels["io.kubernetes.pod.name"] + " " + .id'`
	all := map[string]string{}
	for line := range strings.Lines(s.MustExec(ctx, s.firstNode(), "sh", "-c", list)) {
		pod, id, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(pod, "kube-controller-manager") && !strings.HasPrefix(pod, "kube-scheduler") {
			all[pod] = id
		}
	}
	return all
}

func (s *subject) firstNode() string { return s.Name + "-control-plane-1" }

func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}
