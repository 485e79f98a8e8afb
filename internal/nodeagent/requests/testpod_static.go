package requests

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file starts a test pod through the kubelet.

// takesStaticPod is false if the kubelet would ignore the manifest, or evict another pod for it. It is also false
// if the manifest would be stored in the user's directory.
func (n *Node) takesStaticPod(ctx context.Context) bool {
	config := struct {
		StaticPodPath string
		MaxPods       int
	}{MaxPods: 110}
	if yaml.Unmarshal([]byte(n.text("/var/lib/kubelet/config.yaml")), &config) != nil || path.Clean(config.StaticPodPath) != manifestsDir {
		return false
	}
	if slices.ContainsFunc(n.Conf.Mounts, func(at string) bool { return strings.HasPrefix(manifestsDir+"/", at+"/") }) {
		return false
	}

	return len(n.readyPods(ctx)) < config.MaxPods
}

func (n *Node) tryStaticPod(ctx context.Context) error {
	name := agentapi.TestPod + "-" + strings.ToLower(rand.Text()[:5]) // the kubelet delays a pod that has the name of a recent one
	manifest := n.path(agentapi.Manifest(agentapi.TestPod))
	write := func(staged string) error { return os.WriteFile(staged, encode.JSON(n.staticTestPod(name)), 0o600) }
	if err := files.Replace(manifest, write); err != nil {
		return err
	}

	var containers []agentapi.Container
	err := n.connect(ctx, func(ctx context.Context, c criClient) error {
		return wait.Poll(ctx, wait.Steady(healthPoll), func(ctx context.Context) (bool, error) {
			containers, _ = c.containers(ctx, map[string]string{containerLabel: name})
			return slices.ContainsFunc(containers, func(c agentapi.Container) bool { return c.Running }), nil
		})
	})
	if err != nil {
		err = errors.New(cmp.Or(n.kubeletError(context.WithoutCancel(ctx), name), "the kubelet has logged no error about it"))
	}

	err = errors.Join(err, os.Remove(manifest))
	n.removeTestPod(ctx, xslices.Map(containers, func(c agentapi.Container) types.UID { return c.Pod })...)
	return err
}

func (n *Node) staticTestPod(name string) corev1.Pod {
	return corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem},
		Spec: corev1.PodSpec{
			HostNetwork:     true,
			RestartPolicy:   corev1.RestartPolicyNever,
			SecurityContext: &corev1.PodSecurityContext{SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
			Containers:      []corev1.Container{{Name: name, Image: n.Conf.PauseImage, ImagePullPolicy: corev1.PullNever}},
		},
	}
}

// syncError matches the line in which the kubelet says why a pod did not start.
var syncError = regexp.MustCompile(`"Error syncing pod, skipping" err=(".*") pod=`)

// kubeletError returns the kubelet's last error about a pod, or "".
func (n *Node) kubeletError(ctx context.Context, pod string) string {
	journal, _ := n.Run(ctx, "journalctl", "--no-pager", "--output=cat", "--lines=1000", "--unit=kubelet")
	for _, line := range slices.Backward(strings.Split(journal, "\n")) {
		if match := syncError.FindStringSubmatch(line); match != nil && strings.Contains(line, pod) {
			text, _ := strconv.Unquote(match[1])
			return text
		}
	}
	return ""
}
