package clusterconfig

import (
	"runtime"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/encode"
)

const clusterHead = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"

// bombs returns small files that expand to a huge size, each with its expected error message.
func bombs() map[string]struct{ file, says string } {
	r := strings.Repeat
	laughs := "{kind: KubeletConfiguration, a: &a [" + r("1,", 30) + "], b: &b [" + r("*a,", 30) + "], c: [" + r("*b,", 30) + "]}"
	return map[string]struct{ file, says string }{
		"exponent of CPUs":       {clusterHead + "nodes: [{cpus: '1e-999999999'}]", "not a valid CPU quantity"},
		"exponent of memory":     {clusterHead + "nodes: [{memory: '1e999999999'}]", "not a valid memory quantity"},
		"aliases of a long text": {clusterHead + "patches: {kubelet: {a: &a " + r("x", 100000) + ", b: [" + r("*a,", 10000) + "]}}", "more than 8 MiB"},
		"aliases in each patch":  {clusterHead + "patches: {kubeadm: [&p '" + laughs + "', " + r("*p,", 2000) + "]}", "YAML nodes"},
		"a large patch":          {clusterHead + "patches: {kubelet: {a: [" + r("1,", 90000) + "]}}", "YAML nodes"},
		"depth":                  {clusterHead + "patches: {kubelet: {a: " + r("[", 200) + r("]", 200) + "}}", "100 levels"},
		"dots of a TOML key":     {clusterHead + "patches: {containerd: ['" + r("a.", 100000) + "a = 1']}", "TOML keys and tables"},
		"depth of a TOML key":    {clusterHead + "patches: {containerd: ['" + r("a.", 9000) + "a = 1']}", "full names"},
		"name of a TOML table":   {clusterHead + "patches: {containerd: ['" + r("a", 500000) + " = [" + r("{},", 5000) + "]']}", "full names"},
		"JSON operations": {
			"apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\ncontainerdConfigPatchesJSON6902: ['[" + r(`{"op": "remove", "path": "/a"},`, 1001) + "]']", "1000 operations",
		},
	}
}

func TestBombsAreRefusedCheaply(t *testing.T) {
	for name, bomb := range bombs() {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Parse("f", []byte(bomb.file), Flags{}, testOptions())
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), bomb.says) {
			t.Errorf("%s: %.200v", name, err)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 200<<20 {
			t.Errorf("%s: allocated %d MiB", name, used>>20)
		}
	}
}

// FuzzSearchDomain checks that an accepted domain cannot add a line to resolv.conf.
func FuzzSearchDomain(f *testing.F) {
	for _, domain := range []string{"a.example", "a.example\noptions ndots:7", "a\rb", "a\u0085b"} {
		f.Add(domain)
	}
	f.Fuzz(func(t *testing.T, domain string) {
		c, err := Parse("f", []byte(clusterHead+"networking: {dnsSearch: ["+encode.TOML(domain)+"]}"), Flags{}, testOptions())
		if err == nil && strings.ContainsAny(strings.Join(*c.Networking.DNSSearch, " "), "\n\r\x00") {
			t.Errorf("%q is accepted", domain)
		}
	})
}

func TestMirrorWithAControlCharacter(t *testing.T) {
	_, err := Parse("f", []byte(clusterHead+`registries: {mirrors: {a.example: ["http://m.example/%07"]}}`), Flags{}, testOptions())
	if err == nil || !strings.Contains(err.Error(), "control character") {
		t.Error(err)
	}
}
