package boot

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

const apiServerCertificate = pki.Dir + "/apiserver.crt"

// KeepCertificate makes the API server's certificate valid for the addresses that the container engine assigns
// beside the node's own. Scripts take those from "docker inspect", and they can change with each boot and each
// connection. The API server reloads the file. KeepCertificate returns when ctx is done.
func KeepCertificate(ctx context.Context, m *Machine) {
	isUsersFile := slices.ContainsFunc(m.Node.Mounts, func(mount string) bool {
		return strings.HasPrefix(apiServerCertificate+"/", mount+"/")
	})
	if len(m.Node.Addrs) == 0 || !m.isControlPlane() || m.inPod() || isUsersFile {
		return
	}

	var covered, reported []netip.Addr
	for wait.For(ctx, reconnectPoll) {
		assigned := m.assignedAddrs()
		if slices.Equal(assigned, covered) || !m.exists(apiServerCertificate) {
			continue
		}
		err := m.certify(assigned)
		if err == nil {
			covered = assigned
		} else if !slices.Equal(assigned, reported) {
			m.Log.Warn("cannot add addresses to the API server's certificate", "addresses", assigned, "error", err)
			reported = assigned
		}
	}
}

// assignedAddrs returns the addresses that the node's interface has beside the node's own and virtual ones.
func (m *Machine) assignedAddrs() []netip.Addr {
	link, err := hostnet.LinkTo(m.Node.Addrs[0])
	if err != nil {
		return nil // the node is disconnected
	}
	prefixes, _ := interfacePrefixes(link.Name) // the next poll asks again

	var addrs []netip.Addr
	for _, p := range prefixes {
		if !p.IsSingleIP() && !slices.Contains(m.Node.Addrs, p.Addr()) {
			addrs = append(addrs, p.Addr())
		}
	}
	return addrs
}

func (m *Machine) certify(addrs []netip.Addr) error {
	certificate, certErr := os.ReadFile(m.path(apiServerCertificate))
	caCert, caErr := os.ReadFile(m.path(pki.Dir + "/ca.crt"))
	caKey, keyErr := os.ReadFile(m.path(pki.Dir + "/ca.key"))
	if err := errors.Join(certErr, caErr, keyErr); err != nil {
		return err
	}

	ca, err := pki.Read(caCert, caKey, time.Now())
	if err != nil {
		return err
	}
	renewed, err := ca.WithAddresses(certificate, addrs)
	if err != nil {
		return err
	}
	if renewed == nil {
		return nil
	}
	return files.Write(m.path(apiServerCertificate), renewed, 0o644)
}
