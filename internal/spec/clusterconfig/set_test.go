package clusterconfig

import (
	"strings"
	"testing"
)

func TestSetFields(t *testing.T) {
	file := "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nnetworking: {ipFamily: dual}\nfeatureGates: {A: true}\nproxy: {http: http://proxy}\n"
	c, err := Parse("f", []byte(file), Flags{Set: []string{"networking.cni=none", "featureGates.B=false", "proxy.https=http://other", "hardened=true"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	if c.Networking.CNI != "none" || c.Networking.IPFamily != "dual" || !c.FeatureGates["A"] || len(c.FeatureGates) != 2 || !c.Hardened {
		t.Errorf("%+v", c)
	}
	if c.Proxy.HTTP != "http://proxy" || c.Proxy.HTTPS != "http://other" {
		t.Errorf("%+v", c.Proxy)
	}
}

func TestFieldsThatCannotBeSet(t *testing.T) {
	for setting, want := range map[string]string{
		"networking.cni":        "missing value",
		"networking.cni=":       "missing value",
		"networking.cny=none":   `--set networking.cny=none: unknown field (did you mean "cni"?)`,
		"networking.cni=weave":  "--set networking.cni=weave: ",
		"nodes=3":               "nodes can only be set in a configuration file",
		"hardened=perhaps":      "must be true or false",
		"addons=metrics-server": "must be a list",
		"name.first=a":          "must be a string",
	} {
		_, err := FromFlags(Flags{Set: []string{setting}}, testOptions())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}
