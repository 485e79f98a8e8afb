package nodeimages

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func checkPinsOf(t *testing.T, refs ...string) error {
	t.Helper()
	var text []byte
	for _, ref := range refs {
		text = fmt.Appendf(text, "%064d  %s\n", 0, ref)
	}
	file := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return CheckPins(&cluster.Env{LookupEnv: func(name string) (string, bool) { return file, name == PinsVariable }})
}

func TestPinsThatCanMatchAreAccepted(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	refs := []string{
		"https://dl.k8s.io/release/v1.30.1/bin/linux/arm64/kubelet",
		"https://dl.k8s.io/release/v1.30.1/kubernetes-server-linux-amd64.tar.gz",
		"https://files.example/builds/k8s.tgz?signature=1",
		"https://github.com/team/kubernetes/releases/download/v1/build.tar.gz",
	}
	for ref := range catalog.ImageDigests {
		refs = append(refs, ref)
	}

	if err := checkPinsOf(t, refs...); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestPinsThatCannotMatchAreRefused(t *testing.T) {
	for _, ref := range []string{
		"registry.k8s.io/kube-apiservr:v1.37.3",
		"dl.k8s.io/release/v1.30.1/bin/linux/arm64/kubelet",
		"https://dl.k8.io/release/v1.30.1/bin/linux/arm64/kubelet",
		"https://github.com/etcd-io/etcd/releases/download/v3.7.0/ectd-v3.7.0-linux-amd64.tar.gz",
	} {
		if err := checkPinsOf(t, ref); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), ref) {
			t.Errorf("got %v, want status 2 and an error that names %s", err, ref)
		}
	}
}
