package pki

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestServers(t *testing.T) {
	now := time.Now()
	signed, err := NewServers("s", now)
	if err != nil {
		t.Fatal(err)
	}
	text, err := signed.Encode()
	if err != nil {
		t.Fatal(err)
	}
	read, err := ReadServers(text)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(signed.Certificate()) {
		t.Fatal("no certificate")
	}
	for _, host := range []string{"registry.example", "10.0.0.1", "fd00::1"} {
		cert, err := read.For(host, now)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: now.Add(caValidity - time.Minute)}); err != nil {
			t.Errorf("%s: %v", host, err)
		}
		if err := cert.Leaf.VerifyHostname("other.example"); err == nil {
			t.Errorf("%s: good for another host", host)
		}
	}
}

func TestReadServersRefuses(t *testing.T) {
	signed, err := NewServers("s", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := signed.For("a", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	key, err := keyPEM(signed.ca.key)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{
		"nothing": nil, "no key": signed.Certificate(), "no authority": append(certPEM(leaf.Leaf), key...),
	} {
		if _, err := ReadServers(text); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
