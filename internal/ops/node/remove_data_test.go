package node

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

func TestVolumeIsOnlyOnANode(t *testing.T) {
	nodes := []corev1.Node{
		{ObjectMeta: metav1.ObjectMeta{Name: "a", Labels: map[string]string{"disk": "1", "zone": "z"}}},
		{ObjectMeta: metav1.ObjectMeta{Name: "b", Labels: map[string]string{"disk": "2", "zone": "z"}}},
	}
	tests := []struct {
		name, term string
		want       bool
	}{
		{"a driver's own key", "matchExpressions: [{key: disk, operator: In, values: ['1']}]", true},
		{"the last of several nodes", "matchExpressions: [{key: disk, operator: In, values: ['1', '3']}]", true},
		{"an exclusion", "matchExpressions: [{key: disk, operator: NotIn, values: ['2']}]", true},
		{"the node's name", "matchFields: [{key: metadata.name, operator: In, values: [a]}]", true},
		{"a label that was removed", "matchExpressions: [{key: gone, operator: In, values: [a]}]", true},
		{"a shared zone", "matchExpressions: [{key: zone, operator: In, values: [z]}]", false},
		{"another node", "matchExpressions: [{key: disk, operator: In, values: ['2']}]", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var v corev1.PersistentVolume
			if err := yaml.Unmarshal([]byte("nodeAffinity: {required: {nodeSelectorTerms: [{"+tt.term+"}]}}"), &v.Spec); err != nil {
				t.Fatal(err)
			}
			if got := isOnlyOn(&v, "a", nodes); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}
