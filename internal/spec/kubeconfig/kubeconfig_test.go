package kubeconfig

import (
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// kubectl's --cluster flag must accept both the original name and the alias.
func TestWithAlias(t *testing.T) {
	conf, err := WithAlias(rendered(t, "kluster-a"), "a")
	if err != nil {
		t.Fatal(err)
	}
	c, err := clientcmd.Load(conf)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", "a", "kluster-a"} {
		got, err := clientcmd.NewDefaultClientConfig(*c, &clientcmd.ConfigOverrides{Context: api.Context{Cluster: name}}).ClientConfig()
		if err != nil || got.Host != entry.Server || string(got.CertData) != "cert" {
			t.Errorf("--cluster %q: %+v, %v", name, got, err)
		}
	}
}
