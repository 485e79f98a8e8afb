package boot

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// systemCertificates is where update-ca-certificates installs the certificates from
// nodespec.AuthoritiesDir.
const systemCertificates = "/etc/ssl/certs"

// hasNewCAs reports whether the node has CA certificates that it does not trust yet. It returns
// false if the user mounted their own system CA bundle, which takes precedence.
func hasNewCAs(m *Machine) bool {
	if m.isMounted(systemCertificates + "/ca-certificates.crt") {
		return false
	}
	found, _ := filepath.Glob(m.path(nodespec.AuthoritiesDir + "/*.crt")) // the pattern is valid
	return slices.ContainsFunc(found, func(file string) bool {
		return !m.exists(filepath.Join(systemCertificates, strings.TrimSuffix(filepath.Base(file), ".crt")+".pem"))
	})
}

// trustCAs updates the system trust store. This takes a second or two, so it only runs when
// needed.
func trustCAs(ctx context.Context, m *Machine) error {
	_, err := m.Kernel.Output(ctx, "", "update-ca-certificates")
	return err
}
