package drain

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// listManifests prints the digest and the path of each static pod's manifest.
var listManifests = []string{"find", nodespec.ManifestsDir, "-name", "*.yaml", "-exec", "sha256sum", "{}", "+"}

const (
	uidLabel = "io.kubernetes.pod.uid"
	// staticUID is the annotation of a mirror pod that has the UID of its static pod.
	staticUID = "kubernetes.io/config.hash"
	// replacedAt is set on a mirror pod that the kubelet is about to delete.
	replacedAt = "kluster.dev/replaced-at"
)

// HurryStaticPods shortens two waits for each control plane pod whose manifest is replaced, until the
// returned function is called. The old API server would wait 30 seconds to be killed, and the kubelet tries to
// start a new pod only every 10 to 15 seconds. Errors are ignored, because they only cost that time.
func (d *Drain) HurryStaticPods(ctx context.Context, runtime cri.Runtime) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	before := d.manifests(ctx)
	containers, _ := d.containers(ctx, runtime)
	uids := map[string]string{}
	for _, c := range containers {
		if name := c.component(d.Node.Name); before[name] != "" {
			uids[name] = c.Labels[uidLabel]
		}
	}

	running.Go(func() {
		for len(uids) > 0 && wait.For(ctx, pollEvery) {
			for name, digest := range d.manifests(ctx) {
				if uid := uids[name]; uid != "" && digest != before[name] {
					delete(uids, name)
					running.Go(func() { d.retire(ctx, runtime, name, uid) })
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// manifests returns the digests of the static pods' manifests, by component.
func (d *Drain) manifests(ctx context.Context) map[string]string {
	out, _ := d.Node.Output(ctx, listManifests...) // fails if kubeadm is just moving one
	digests := map[string]string{}
	for line := range strings.Lines(out) {
		digest, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		digests[strings.TrimSuffix(path.Base(file), ".yaml")] = digest
	}
	return digests
}

// retire stops a static pod that has been replaced, and prompts the kubelet until it has started the new one.
func (d *Drain) retire(ctx context.Context, runtime cri.Runtime, component, uid string) {
	containers, _ := d.containers(ctx, runtime)
	for _, c := range containers {
		if c.Labels[uidLabel] == uid {
			_ = d.stop(ctx, runtime, c)
		}
	}

	for d.promptKubelet(ctx, component+"-"+d.Node.Name, uid) {
		if !wait.For(ctx, pollEvery) {
			return
		}
	}
}

// promptKubelet changes a mirror pod, upon which the kubelet syncs the static pod of that name. It returns false
// once the mirror pod belongs to another static pod than the old one.
func (d *Drain) promptKubelet(ctx context.Context, name, oldUID string) bool {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()

	pods := d.Client.CoreV1().Pods(metav1.NamespaceSystem)
	mirror, err := pods.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return true // the API may be down
	}
	if mirror.Annotations[staticUID] != oldUID {
		return false
	}

	// The UID keeps the annotation off the new mirror pod.
	patch := fmt.Appendf(nil, `{"metadata": {"uid": %q, "annotations": {%q: %q}}}`, mirror.UID, replacedAt, time.Now().Format(time.RFC3339Nano))
	_, _ = pods.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
	return true
}
