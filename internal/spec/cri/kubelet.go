package cri

import "sigs.k8s.io/yaml"

// KubeletDropIn returns a kubelet configuration drop-in that sets the feature gates from
// KubeletGates. It returns nil if the runtime needs no gates in the given Kubernetes version, such
// as "v1.36.3".
func (r Runtime) KubeletDropIn(kubernetes string) ([]byte, error) {
	gates := r.KubeletGates(kubernetes)
	if len(gates) == 0 {
		return nil, nil
	}
	return yaml.Marshal(map[string]any{
		"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "featureGates": gates,
	})
}
