package pki

import (
	"bytes"
	"crypto/x509"
	"net/netip"
	"testing"
	"time"
)

func TestWithAddresses(t *testing.T) {
	a, added := authorityOf(t), []netip.Addr{netip.MustParseAddr("172.18.0.2"), netip.MustParseAddr("fc00::2")}
	old, err := sign(a.cluster, ECDSA, &x509.Certificate{DNSNames: []string{"kubernetes"}, NotAfter: a.now.Add(time.Hour)}, a.now)
	if err != nil {
		t.Fatal(err)
	}

	text, err := a.WithAddresses(certPEM(old.cert), added)
	if err != nil {
		t.Fatal(err)
	}

	got := parseCert(t, text)
	for _, host := range []string{"kubernetes", "172.18.0.2", "fc00::2"} {
		if err := got.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	if err := got.CheckSignatureFrom(a.cluster.cert); err != nil {
		t.Error(err)
	}
	if !bytes.Equal(got.RawSubjectPublicKeyInfo, old.cert.RawSubjectPublicKeyInfo) || !got.NotAfter.Equal(old.cert.NotAfter) {
		t.Error("got another key or expiry, want the old ones")
	}
	if again, err := a.WithAddresses(text, added); again != nil || err != nil {
		t.Errorf("got %q, %v for a complete certificate; want nothing", again, err)
	}
	if _, err := authorityOf(t).WithAddresses(certPEM(old.cert), added); err == nil {
		t.Error("another CA signed the certificate, want an error")
	}
}
