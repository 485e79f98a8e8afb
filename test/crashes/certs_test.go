package crashes_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var (
	certPEM    = regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n`)
	certInConf = regexp.MustCompile(`client-certificate-data: \S+`)
)

// expirer re-signs certificates with the cluster's CAs, setting their expiry to a minute ago.
type expirer map[string]tls.Certificate // keyed by CA name

func (e expirer) expire(text string) string {
	text = certInConf.ReplaceAllStringFunc(text, func(line string) string {
		key, value, _ := strings.Cut(line, " ")
		return key + " " + base64.StdEncoding.EncodeToString([]byte(e.expire(string(must(base64.StdEncoding.DecodeString(value))))))
	})
	return certPEM.ReplaceAllStringFunc(text, func(old string) string {
		block, _ := pem.Decode([]byte(old))
		cert := must(x509.ParseCertificate(block.Bytes))
		if cert.IsCA {
			return old
		}
		ca := e[cert.Issuer.CommonName]
		cert.NotBefore, cert.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(-time.Minute)
		block.Bytes = must(x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey))
		return string(pem.EncodeToMemory(block))
	})
}

func expireAll(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	e := expirer{}
	for _, file := range []string{"ca", "etcd/ca", "front-proxy-ca"} {
		both := []byte(c.MustExec(ctx, c.Name+"-control-plane-1", "sh", "-c", "cat /etc/kubernetes/pki/"+file+".*"))
		ca := must(tls.X509KeyPair(both, both))
		e[ca.Leaf.Subject.CommonName] = ca
	}
	for _, n := range c.Nodes(ctx) {
		const find = `find /etc/kubernetes /var/lib/kubelet/pki -type f \( -name '*.crt' -o -name '*.pem' -o -name '*.conf' \)`
		for file := range strings.FieldsSeq(c.MustExec(ctx, n.Name, "sh", "-c", find)) {
			c.MustExec(ctx, n.Name, "sh", "-c", `printf %s "$1" >"$0"`, file, e.expire(c.MustExec(ctx, n.Name, "cat", file)+"\n"))
		}
	}
	Expect(os.WriteFile(c.Kubeconfig, []byte(e.expire(string(must(os.ReadFile(c.Kubeconfig))))), 0o600)).To(Succeed())
}

var _ = DescribeTable("Certificates that have expired are renewed", func(ctx SpecContext, args ...string) {
	k := harness.New()
	c := create(ctx, k, args...)
	expireAll(ctx, c)
	k.Must(ctx, "stop", c.Name)
	Expect(k.Run(ctx, "doctor").Stdout).To(ContainSubstring("kluster certs renew --cluster " + c.Name))
	Expect(k.Run(ctx, "start", c.Name)).To(refuse("kluster certs renew"))

	k.Must(ctx, "certs", "renew", "--cluster", c.Name)
	c = must(harness.Connect(k, c.Name))
	busybox, ns := c.Image(ctx, "busybox"), c.Namespace(ctx)
	for node, pod := range c.DeployEverywhere(ctx, ns, harness.DaemonSet("idle", harness.Idle(busybox))) {
		Expect(c.PodExec(ctx, ns, pod.Name, "true")).To(HaveField("Code", 0), node)
	}
	Expect(k.Run(ctx, "doctor").Stdout).NotTo(ContainSubstring(c.Name))
},
	Entry("on one control plane and a worker", "--workers", "1"),
	Entry("on three control planes that verify kubelets", "--nodes", "3", "--hardened"),
)
