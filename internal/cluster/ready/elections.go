package ready

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// This file reads from the static pods' manifests which Leases the control plane competes for.

// Elected lists the control plane components that elect a leader.
var Elected = []string{"kube-controller-manager", "kube-scheduler"}

// election has the keys of leaderElection in a component's configuration file.
type election struct {
	component string
	IsOn      bool   `json:"leaderElect"`
	Namespace string `json:"resourceNamespace"`
	Name      string `json:"resourceName"`
}

// electionsOn returns the elections in which a node's static pods take part.
func electionsOn(ctx context.Context, n cluster.Node) ([]election, error) {
	files, err := n.ReadTree(ctx, nodespec.ManifestsDir)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return nil, fmt.Errorf("reading the static pods of %s: %w", n.Name, err)
	}

	var elections []election
	for _, f := range files {
		isIgnored := path.Dir(f.Path) != nodespec.ManifestsDir || strings.HasPrefix(path.Base(f.Path), ".") // by the kubelet
		var pod corev1.Pod
		if isIgnored || yaml.Unmarshal(f.Data, &pod) != nil || len(pod.Spec.Containers) == 0 {
			continue
		}
		if !slices.Contains(Elected, pod.Labels["component"]) {
			continue
		}
		if e := electionOf(ctx, n, &pod); e.IsOn {
			elections = append(elections, e)
		}
	}
	return elections, nil
}

// electionOf applies a pod's configuration file and then its flags, as the component does.
func electionOf(ctx context.Context, n cluster.Node, pod *corev1.Pod) election {
	component := pod.Labels["component"]
	config := struct {
		Election election `json:"leaderElection"`
	}{election{component: component, IsOn: true, Namespace: metav1.NamespaceSystem, Name: component}}

	e := &config.Election
	flags := newFlagSet()
	file := flags.String("config", "", "")
	flags.BoolVar(&e.IsOn, kubeadm.LeaderElection, e.IsOn, "")
	flags.StringVar(&e.Namespace, "leader-elect-resource-namespace", e.Namespace, "")
	flags.StringVar(&e.Name, "leader-elect-resource-name", e.Name, "")

	container := pod.Spec.Containers[0]
	args := strings.Fields(strings.Join(slices.Concat(container.Command, container.Args), " ")) // also those of a shell
	// A component whose flags or file are invalid does not start, and its condition then says so.
	_ = flags.Parse(args)
	if *file != "" {
		text, _ := n.ReadFile(ctx, hostPathOf(pod, *file))
		_ = yaml.Unmarshal(text, &config)
		_ = flags.Parse(args)
	}
	return *e
}

// hostPathOf returns where a file of a pod's first container is stored in the node.
func hostPathOf(pod *corev1.Pod, file string) string {
	hostPath, longest := file, ""
	for _, mount := range pod.Spec.Containers[0].VolumeMounts {
		volume, _ := xslices.Find(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		at := path.Clean(mount.MountPath)
		if volume.HostPath != nil && cluster.Within(file, at) && len(at) > len(longest) {
			hostPath = path.Join(volume.HostPath.Path, mount.SubPath, strings.TrimPrefix(file, at))
			longest = at
		}
	}
	return hostPath
}
