package component

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// A pod finds user-supplied binaries through a hostPath volume that comes first in its PATH. If the
// node has none, the pod runs its image's binary, so the same pod spec works on every node.
const (
	binVolume = "kluster-components"
	binMount  = "/opt/kluster/components"

	mountPatch = `{"spec": {
		"volumes": [{"name": "` + binVolume + `", "hostPath": {"path": "` + nodespec.ReplacedBin + `", "type": "DirectoryOrCreate"}}],
		"containers": [{"name": %q, "command": %s,
			"volumeMounts": [{"name": "` + binVolume + `", "mountPath": "` + binMount + `", "readOnly": true}],
			"env": [{"name": "PATH", "value": "` + binMount + `:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}]}]}}`
	unmountPatch = `{"spec": {
		"volumes": [{"name": "` + binVolume + `", "$patch": "delete"}],
		"containers": [{"name": %q, "command": %s,
			"volumeMounts": [{"mountPath": "` + binMount + `", "$patch": "delete"}],
			"env": [{"name": "PATH", "$patch": "delete"}]}]}}`
	// debugPatch removes the probes that would kill a paused process.
	debugPatch = `{"spec": {"containers": [{"name": %q, "command": %s, "livenessProbe": null, "startupProbe": null}]}}`
)

// patchManifest returns file edits that patch a static pod and append flags to its command, from its next restart on.
func (n *node) patchManifest(ctx context.Context, c component, patch string, flags ...string) ([]agentapi.Edit, error) {
	manifest := agentapi.Manifest(c.name)
	old, err := n.ReadFile(ctx, manifest)
	var text []byte
	if err == nil {
		text, err = patched(old, c.name, patch, flags)
	}
	if err != nil {
		return nil, fmt.Errorf("patching %s: %w", manifest, err)
	}
	if bytes.Equal(text, old) {
		return nil, nil
	}
	return []agentapi.Edit{{Op: agentapi.OpSave, Path: manifest}, agentapi.Write(agentapi.NextManifest(c.name), text, 0o600)}, nil
}

// patched applies a strategic merge patch to a pod manifest. It patches the raw JSON, because
// corev1.Pod would drop fields from newer Kubernetes versions.
func patched(manifest []byte, container, patch string, flags []string) ([]byte, error) {
	var pod corev1.Pod
	if err := yaml.Unmarshal(manifest, &pod); err != nil {
		return nil, err
	}
	command, err := commandOf(pod.Spec, container)
	if err != nil {
		return nil, err
	}
	text, err := yaml.YAMLToJSON(manifest)
	if err != nil {
		return nil, err
	}
	if text, err = strategicpatch.StrategicMergePatch(text, fmt.Appendf(nil, patch, container, encode.JSON(append(command, flags...))), pod); err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(text)
}

func commandOf(spec corev1.PodSpec, container string) ([]string, error) {
	for _, c := range spec.Containers {
		if c.Name == container && len(c.Command) > 0 {
			return c.Command, nil
		}
	}
	return nil, fmt.Errorf("container %s is missing from the pod spec or has no command", container)
}

func mountsBin(spec corev1.PodSpec) bool {
	return slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == binVolume })
}

// patchProxy adds or removes the kube-proxy DaemonSet's mount of user-supplied binaries.
func patchProxy(ctx context.Context, client kubernetes.Interface, mount bool) error {
	sets := client.AppsV1().DaemonSets(metav1.NamespaceSystem)
	return apicall.Persist(ctx, "patching the kube-proxy DaemonSet", func(ctx context.Context) error {
		set, err := sets.Get(ctx, kubeProxy, metav1.GetOptions{})
		if err != nil || mountsBin(set.Spec.Template.Spec) == mount {
			return err
		}
		command, err := commandOf(set.Spec.Template.Spec, kubeProxy)
		if err != nil {
			return err
		}
		patch := mountPatch
		command[0] = kubeProxy
		if !mount {
			patch, command[0] = unmountPatch, "/usr/local/bin/"+kubeProxy
		}
		data := fmt.Appendf(nil, `{"spec": {"template": `+patch+`}}`, kubeProxy, encode.JSON(command))
		_, err = sets.Patch(ctx, kubeProxy, types.StrategicMergePatchType, data, metav1.PatchOptions{})
		return err
	})
}

// awaitProxy waits until a node runs the patched kube-proxy pod. It deletes the old pod instead of
// relying on the DaemonSet's rolling update, which stalls if any node is stopped.
func awaitProxy(ctx context.Context, client kubernetes.Interface, node string) error {
	pods := client.CoreV1().Pods(metav1.NamespaceSystem)
	err := apicall.Until(ctx, func(ctx context.Context) bool {
		list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "k8s-app=" + kubeProxy, FieldSelector: "spec.nodeName=" + node})
		if err != nil || len(list.Items) != 1 {
			return false
		}
		pod := list.Items[0]
		if !mountsBin(pod.Spec) {
			_ = pods.Delete(ctx, pod.Name, metav1.DeleteOptions{}) // retried by the next poll
			return false
		}
		return pod.DeletionTimestamp == nil && pod.Status.Phase == corev1.PodRunning
	})
	if err != nil {
		return fmt.Errorf("waiting for the patched kube-proxy pod: %w", err)
	}
	return nil
}
