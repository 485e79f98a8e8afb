package create

import (
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

func TestKubeadmDefaultsHaveRSAKeys(t *testing.T) {
	for defaults, want := range map[bool]x509.PublicKeyAlgorithm{false: x509.ECDSA, true: x509.RSA} {
		cas, err := createCAs(&clusterconfig.Cluster{KubeadmDefaults: defaults}, provider.Access{}, savedKeys(Options{}), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		block, _ := pem.Decode(cas.CACertificate())
		if ca, err := x509.ParseCertificate(block.Bytes); err != nil || ca.PublicKeyAlgorithm != want {
			t.Errorf("kubeadm defaults %v: want a CA with %v (%v)", defaults, want, err)
		}
	}
}

// The node agent in an older image would silently ignore --kubeadm-defaults.
func TestKubeadmDefaultsRefuseOlderImages(t *testing.T) {
	opt := wanted(t, "c", 1)
	opt.Config.KubeadmDefaults = true
	_, err := Run(t.Context(), clustertest.Env(t, clustertest.Engine(t)), opt)
	if err == nil || failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "--kubeadm-defaults") {
		t.Errorf("err = %v", err)
	}
}
