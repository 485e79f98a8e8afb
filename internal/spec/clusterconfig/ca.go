package clusterconfig

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
)

// CAFile is a file of CA certificates.
type CAFile struct {
	Path string // absolute
	PEM  []byte // the file's certificates, without any other text
}

// readCAs reads and validates the files listed in certificateAuthorities.
func readCAs(w *rawConfig, o Options, p *problems) []CAFile {
	var all []CAFile
	for i, path := range w.CertificateAuthorities {
		field := item("certificateAuthorities", i)
		if !filepath.IsAbs(path) {
			p.add(field, "", "must be an absolute path, not %q", shorten(path))
			continue
		}
		if o.ReadFile == nil {
			continue
		}
		text, err := o.ReadFile(path)
		if err != nil {
			p.add(field, "", "cannot be read: %v", err)
			continue
		}
		certs, err := certificates(text)
		if err != nil {
			p.add(field, "use a PEM file that contains only certificates", "%s: %v", shorten(path), err)
			continue
		}
		all = append(all, CAFile{filepath.Clean(path), certs})
	}
	return all
}

// certificates validates the certificates in a PEM file and re-encodes them without any surrounding
// text.
func certificates(text []byte) ([]byte, error) {
	var out []byte
	for n := 1; ; n++ {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("unexpected PEM block of type %s", block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("parsing certificate %d: %w", n, err)
		}
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: cert.Raw})...)
	}
	if len(out) == 0 {
		return nil, errors.New("no certificates found")
	}
	return out, nil
}
