package reset

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// A restored ConfigMap or Secret takes a minute to reach a pod's files, and never reaches its
// environment or a process that read it once. A reset therefore restarts the pods that use it.

// changedConfigs returns the keys of the ConfigMaps and Secrets whose content differs.
func changedConfigs(differences []difference) sets.Set[string] {
	keys := sets.New[string]()
	for _, d := range differences {
		addedOrDeleted := d.saved == nil || d.live == nil
		if d.object().is(configMaps, secrets) && (addedOrDeleted || slices.ContainsFunc(d.fields, isContent)) {
			keys.Insert(d.object().key)
		}
	}
	return keys
}

func isContent(field string) bool { return !strings.HasPrefix(field, "metadata.") }

// configsOf returns the keys of the ConfigMaps and Secrets that a pod's containers can read.
func configsOf(pod *corev1.Pod) []string {
	var used configNames
	for _, v := range pod.Spec.Volumes {
		used.addVolume(v)
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		used.addEnvironment(c)
	}
	return slices.Concat(
		xslices.Map(used.configMaps, func(name string) string { return configMaps + pod.Namespace + "/" + name }),
		xslices.Map(used.secrets, func(name string) string { return secrets + pod.Namespace + "/" + name }),
	)
}

type configNames struct{ configMaps, secrets []string }

func (n *configNames) addVolume(v corev1.Volume) {
	switch {
	case v.ConfigMap != nil:
		n.configMaps = append(n.configMaps, v.ConfigMap.Name)
	case v.Secret != nil:
		n.secrets = append(n.secrets, v.Secret.SecretName)
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			if source.ConfigMap != nil {
				n.configMaps = append(n.configMaps, source.ConfigMap.Name)
			}
			if source.Secret != nil {
				n.secrets = append(n.secrets, source.Secret.Name)
			}
		}
	}
}

func (n *configNames) addEnvironment(c corev1.Container) {
	for _, from := range c.EnvFrom {
		if from.ConfigMapRef != nil {
			n.configMaps = append(n.configMaps, from.ConfigMapRef.Name)
		}
		if from.SecretRef != nil {
			n.secrets = append(n.secrets, from.SecretRef.Name)
		}
	}
	for _, variable := range c.Env {
		from := variable.ValueFrom
		if from != nil && from.ConfigMapKeyRef != nil {
			n.configMaps = append(n.configMaps, from.ConfigMapKeyRef.Name)
		}
		if from != nil && from.SecretKeyRef != nil {
			n.secrets = append(n.secrets, from.SecretKeyRef.Name)
		}
	}
}
