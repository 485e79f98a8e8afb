package ipam

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/netpol"
)

// Start returns a starting pod's identity and addresses, for network policy enforcement. It parses
// CNI_ARGS ("K=V;K=V"), which every runtime sets, and the IPAM plugin's result.
func Start(args string, result []byte) (netpol.Start, error) {
	pod := map[string]string{}
	for word := range strings.SplitSeq(args, ";") {
		key, value, _ := strings.Cut(word, "=")
		pod[key] = value
	}
	s := netpol.Start{Namespace: pod["K8S_POD_NAMESPACE"], Pod: pod["K8S_POD_NAME"], UID: pod["K8S_POD_UID"]}
	var got struct {
		IPs []struct {
			Address netip.Prefix `json:"address"`
		} `json:"ips"`
	}
	if err := json.Unmarshal(result, &got); err != nil {
		return s, fmt.Errorf("reading the pod's addresses: %w", err)
	}
	for _, ip := range got.IPs {
		s.Addrs = append(s.Addrs, ip.Address.Addr())
	}
	return s, nil
}
