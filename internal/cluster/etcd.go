package cluster

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/pki"
)

// EtcdRequest returns a command line that sends a request to the etcd member at the given address.
// Run it on a control plane. It calls etcd's HTTP gateway with curl, so it works with any container
// runtime. If body is nil, the request is a GET.
func EtcdRequest(at netip.Addr, path string, body any, limit time.Duration) []string {
	files := pki.Dir + "/etcd/"
	args := []string{
		"curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", fmt.Sprint(limit.Seconds()),
		"--cacert", files + "ca.crt", "--cert", files + "server.crt", "--key", files + "server.key",
	}
	if body != nil {
		args = append(args, "--data", string(encode.JSON(body)))
	}
	return append(args, "https://"+netip.AddrPortFrom(at, nodespec.EtcdPort).String()+path)
}

// Quorum returns the number of etcd members that must agree.
func Quorum(voters int) int { return voters/2 + 1 }
