package nodeimage

import (
	"errors"
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	c := &Catalog{}
	for _, v := range []string{"v1.37.3", "v1.36.8", "v1.36.3", "v1.31.14", "v1.25.0", "v1.23.17"} {
		c.Kubernetes = append(c.Kubernetes, KubernetesVersion{Version: v, Versions: map[string]string{"row": v}})
	}
	for _, tc := range []struct{ asked, version, like string }{
		{"", "v1.37.3", ""},
		{"1.36.3", "v1.36.3", ""},
		{"v1.23.17", "v1.23.17", ""},
		{"v1.36.1", "v1.36.1", "v1.36.3"},
		{"1.36.7", "v1.36.7", "v1.36.8"},
		{"v1.35.0", "v1.35.0", "v1.36.8"},
		{"v1.26.15", "v1.26.15", "v1.25.0"},
		{"v1.25.0-rc.1", "v1.25.0-rc.1", "v1.25.0"},
		{"v1.36.4-12+0123456789abcd", "v1.36.4-12+0123456789abcd", "v1.36.3"},
		{"v1.38.0-alpha.0.123+0123456789abcd", "v1.38.0-alpha.0.123+0123456789abcd", "v1.37.3"},
	} {
		k, err := c.Find(tc.asked)
		if err != nil || k.Version != tc.version || k.Like != tc.like || (tc.like != "" && k.Versions["row"] != tc.like) {
			t.Errorf("Find(%q) = %+v, %v; want %s like %q", tc.asked, k, err, tc.version, tc.like)
		}
	}
	for _, asked := range []string{"v1.24.17", "v1.23.1", "v1.36", "v1.36.01", "v2.0.0", "stable", "v1.36.1-eks", "v1.36.1/../x", "v1.36.1+k3s1"} {
		var unknown *UnknownVersionError
		if _, err := c.Find(asked); !errors.As(err, &unknown) {
			t.Errorf("Find(%q): got %v, want an UnknownVersionError", asked, err)
		}
	}
}

// A conformance spec of v1.25 requires a commit in the output of "kubectl version".
func TestBinariesReportTheCommitOfTheirRow(t *testing.T) {
	recipe, err := Resolve(t.Context(), Spec{Kubernetes: "v1.25.0"}, Env{})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := recipe.Graph("kubernetes").LDFlags, "version.gitCommit=a866cbe2"; !strings.Contains(got, want) {
		t.Errorf("got linker flags %q, want them to contain %q", got, want)
	}
}
