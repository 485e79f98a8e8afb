package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/client-go/util/exec"
	"k8s.io/streaming/pkg/httpstream"
)

// PodTimeout is the startup timeout for a pod whose image is already on the node.
const PodTimeout = 2 * time.Minute

// execTimeout is the timeout for a command in a pod.
const execTimeout = 30 * time.Second

// Namespace creates a namespace and waits until pods can be created in it. The namespace is deleted
// after the spec, or after the Ordered container if called from BeforeAll.
func (c *Cluster) Namespace(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	ns, err := c.Client.CoreV1().Namespaces().Create(ctx,
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "it-"}}, metav1.CreateOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	ginkgo.DeferCleanup(func(ctx context.Context) {
		err := c.Client.CoreV1().Namespaces().Delete(ctx, ns.Name, metav1.DeleteOptions{})
		gomega.Expect(err).To(gomega.Or(gomega.Succeed(), gomega.Satisfy(apierrors.IsNotFound)))
	})
	gomega.Eventually(ctx, func(ctx context.Context) error {
		_, err := c.Client.CoreV1().ServiceAccounts(ns.Name).Get(ctx, "default", metav1.GetOptions{})
		return err
	}).WithTimeout(time.Minute).Should(gomega.Succeed(), "the new namespace should get a default service account")
	return ns.Name
}

// Image returns the full reference of a preloaded image, as the nodes report it. name is the last
// element of the repository, such as "agnhost" or "busybox". A node image that was assembled from
// downloads has no agnhost, so Image loads it.
func (c *Cluster) Image(ctx context.Context, name string) string {
	ginkgo.GinkgoHelper()
	return c.ImageOn(ctx, "", name)
}

// ImageOn is like Image, but searches only the given node, or all nodes if node is "".
func (c *Cluster) ImageOn(ctx context.Context, node, name string) string {
	ginkgo.GinkgoHelper()
	for _, n := range c.Nodes(ctx) {
		if node != "" && n.Name != node {
			continue
		}
		for _, image := range n.Status.Images {
			for _, ref := range image.Names {
				repo, _, tagged := strings.Cut(ref, ":")
				if tagged && !strings.Contains(ref, "@") && strings.HasSuffix(repo, "/"+name) {
					return ref
				}
			}
		}
	}
	return loadTestImage(ctx, c, name)
}

// PodExec runs a command in a pod's only container.
func (c *Cluster) PodExec(ctx context.Context, ns, pod string, cmd ...string) Result {
	return c.PodExecIn(ctx, nil, ns, pod, cmd...)
}

// PodExecIn is like PodExec, with stdin. If the call fails before the command runs, Code is -1 and
// Stderr has the reason.
func (c *Cluster) PodExecIn(ctx context.Context, stdin io.Reader, ns, pod string, cmd ...string) Result {
	ctx, cancel := context.WithTimeout(ctx, execTimeout)
	defer cancel()
	began := time.Now()
	r := Result{Args: append([]string{ns + "/" + pod + ":"}, cmd...)}
	var stdout, stderr bytes.Buffer
	err := stream(ctx, c, ns, pod, cmd, remotecommand.StreamOptions{Stdin: stdin, Stdout: &stdout, Stderr: &stderr})
	r.Stdout, r.Stderr, r.Took = stdout.String(), stderr.String(), time.Since(began)
	if exit := (utilexec.CodeExitError{}); errors.As(err, &exit) {
		r.Code = exit.Code
	} else if err != nil {
		r.Code, r.Stderr = -1, r.Stderr+"\n"+err.Error()
	}
	return r
}

// stream runs a command the way kubectl does: over a WebSocket, falling back to SPDY.
func stream(ctx context.Context, c *Cluster, ns, pod string, cmd []string, opt remotecommand.StreamOptions) error {
	req := c.Client.CoreV1().RESTClient().Post().Namespace(ns).Resource("pods").Name(pod).SubResource("exec").
		VersionedParams(&corev1.PodExecOptions{
			Command: cmd, Stdin: opt.Stdin != nil, Stdout: true, Stderr: true,
		}, scheme.ParameterCodec)
	ws, err := remotecommand.NewWebSocketExecutor(c.Config, "GET", req.URL().String())
	if err != nil {
		return err
	}
	spdy, err := remotecommand.NewSPDYExecutor(c.Config, "POST", req.URL())
	if err != nil {
		return err
	}
	both, err := remotecommand.NewFallbackExecutor(ws, spdy, httpstream.IsUpgradeFailure)
	if err != nil {
		return err
	}
	return both.StreamWithContext(ctx, opt)
}

// RunPod creates a pod and waits until it is Ready.
func (c *Cluster) RunPod(ctx context.Context, ns string, pod *corev1.Pod) *corev1.Pod {
	ginkgo.GinkgoHelper()
	return podUntil(ctx, c, ns, pod, "Ready", PodReady)
}

// FinishPod creates a pod, waits until it terminates, and returns its logs. The spec fails unless
// the pod succeeded.
func (c *Cluster) FinishPod(ctx context.Context, ns string, pod *corev1.Pod) string {
	ginkgo.GinkgoHelper()
	created := podUntil(ctx, c, ns, pod, "terminated", func(p *corev1.Pod) bool {
		return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	})
	logs := c.Logs(ctx, ns, created.Name)
	gomega.Expect(created.Status.Phase).To(gomega.Equal(corev1.PodSucceeded), logs)
	return logs
}

// podUntil creates a pod and waits until it satisfies a predicate.
func podUntil(ctx context.Context, c *Cluster, ns string, pod *corev1.Pod, what string, is func(*corev1.Pod) bool) *corev1.Pod {
	ginkgo.GinkgoHelper()
	created, err := c.Client.CoreV1().Pods(ns).Create(ctx, pod, metav1.CreateOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	name := created.Name // save the name, because a failed Get below would clear it
	gomega.Eventually(ctx, func(ctx context.Context) (bool, error) {
		created, err = c.Client.CoreV1().Pods(ns).Get(ctx, name, metav1.GetOptions{})
		return err == nil && is(created), err
	}).WithTimeout(PodTimeout).Should(gomega.BeTrue(), func() string {
		return fmt.Sprintf("pod %s/%s should be %s, but its phase is %s", ns, name, what, created.Status.Phase)
	})
	return created
}

// DeletePod deletes a pod and waits until it is gone or replaced by a pod with the same name.
func (c *Cluster) DeletePod(ctx context.Context, ns, name string) {
	ginkgo.GinkgoHelper()
	pods := c.Client.CoreV1().Pods(ns)
	old, err := pods.Get(ctx, name, metav1.GetOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(pods.Delete(ctx, name, metav1.DeleteOptions{})).To(gomega.Succeed())
	gomega.Eventually(ctx, func(ctx context.Context) (bool, error) {
		now, err := pods.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return true, nil
		}
		return err == nil && now.UID != old.UID, err
	}).WithTimeout(PodTimeout).Should(gomega.BeTrue(), "pod %s/%s should be deleted", ns, name)
}

// Logs returns the logs of a pod's only container. It retries because the API server drops its
// kubelet connections after a certificate renewal, which can fail a request with status 500.
func (c *Cluster) Logs(ctx context.Context, ns, pod string) string {
	ginkgo.GinkgoHelper()
	var logs []byte
	gomega.Eventually(ctx, func(ctx context.Context) (err error) {
		logs, err = c.Client.CoreV1().Pods(ns).GetLogs(pod, &corev1.PodLogOptions{}).DoRaw(ctx)
		return err
	}).WithTimeout(execTimeout).Should(gomega.Succeed(), "getting the logs of pod %s/%s", ns, pod)
	return string(logs)
}

// Pods lists the pods that carry label app=APP.
func (c *Cluster) Pods(ctx context.Context, ns, app string) []corev1.Pod {
	ginkgo.GinkgoHelper()
	list, err := c.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{LabelSelector: "app=" + app})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return list.Items
}
