package cluster

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/pki"
)

const etcdClientPort = 2379

// EtcdRequest is the command by which a control plane asks the member of etcd at an address. curl
// talks to etcd's own gateway, whatever runs the containers there. Without a body it is a GET.
func EtcdRequest(at netip.Addr, path string, body any, limit time.Duration) []string {
	files := pki.Dir + "/etcd/"
	args := []string{
		"curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", fmt.Sprint(limit.Seconds()),
		"--cacert", files + "ca.crt", "--cert", files + "server.crt", "--key", files + "server.key",
	}
	if body != nil {
		args = append(args, "--data", string(encode.JSON(body)))
	}
	return append(args, "https://"+netip.AddrPortFrom(at, etcdClientPort).String()+path)
}
