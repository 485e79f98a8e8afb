package boot

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// systemCertificates is where update-ca-certificates installs the certificates from
// nodespec.AuthoritiesDir.
const systemCertificates = "/etc/ssl/certs"

// hasNewAuthorities reports whether the node has CA certificates that it does not trust yet. A
// system bundle mounted by the user takes precedence.
func (m *Machine) hasNewAuthorities() bool {
	if m.isMounted(systemCertificates + "/ca-certificates.crt") {
		return false
	}
	found, err := filepath.Glob(m.path(nodespec.AuthoritiesDir + "/*.crt"))
	if err != nil {
		return false
	}
	for _, file := range found {
		name := strings.TrimSuffix(filepath.Base(file), ".crt") + ".pem"
		if !m.exists(filepath.Join(systemCertificates, name)) {
			return true
		}
	}
	return false
}

// trustAuthorities updates the system trust store. This takes a second or two, so it only runs when
// needed.
func trustAuthorities(ctx context.Context, m *Machine) error {
	_, err := m.Kernel.Output(ctx, "", "update-ca-certificates")
	return err
}
