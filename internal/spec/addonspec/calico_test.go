package addonspec

import (
	"net/netip"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// smallCalico has the fields that the patches of the Calico add-on rely on.
const smallCalico = `
kind: DaemonSet
metadata: {name: calico-node}
spec: {template: {spec: {initContainers: [{image: "cni:1"}], containers: [{image: "node:1", env: []}]}}}
---
kind: Deployment
metadata: {name: calico-kube-controllers}
spec: {template: {spec: {containers: [{image: "kube-controllers:1"}]}}}
`

func calico(t *testing.T, manifest string) ([]*unstructured.Unstructured, error) {
	t.Helper()
	picked, err := table(t).Pick("calico")
	if err != nil {
		t.Fatal(err)
	}
	values := Values{
		Images:     map[string]string{"cni": "cni:1", "node": "node:1", "kube-controllers": "kube-controllers:1"},
		PodSubnets: []netip.Prefix{netip.MustParsePrefix("10.128.0.0/16")},
	}
	return picked[0].Render(values, [][][]byte{{[]byte(manifest)}})
}

func TestCalicoUsesThePodSubnet(t *testing.T) {
	objects, err := calico(t, smallCalico)
	if err != nil {
		t.Fatal(err)
	}
	text, err := objects[0].MarshalJSON()
	if err != nil || !strings.Contains(string(text), `{"name":"CALICO_IPV4POOL_CIDR","value":"10.128.0.0/16"}`) {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestCalicoRefusesImagesThatAreNotLoaded(t *testing.T) {
	for _, image := range []string{"cni", "node", "kube-controllers"} {
		if _, err := calico(t, strings.Replace(smallCalico, image+":1", image+":2", 1)); err == nil {
			t.Errorf("a manifest with another version of %s was accepted", image)
		}
	}
}
