package apicall

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestResourcesOfKinds(t *testing.T) {
	for kind, want := range map[string]string{
		"Gateway": "gateways", "NetworkPolicy": "networkpolicies", "IngressClass": "ingressclasses", "HTTPRoute": "httproutes", "Key": "keys",
	} {
		if got := ResourceOf(schema.GroupVersionKind{Kind: kind}).Resource; got != want {
			t.Errorf("%s: %s, want %s", kind, got, want)
		}
	}
}
