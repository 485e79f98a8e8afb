package cri

import "sigs.k8s.io/yaml"

// KubeletDropIn returns a kubelet drop-in with the feature gates that the runtime requires in a
// Kubernetes version ("v1.36.3"), or nil if it requires none.
func (r Runtime) KubeletDropIn(kubernetes string) ([]byte, error) {
	gates := r.KubeletGates(kubernetes)
	if len(gates) == 0 {
		return nil, nil
	}
	return yaml.Marshal(map[string]any{
		"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "featureGates": gates,
	})
}
