package inject

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
)

// Faults of pods filter in the input, forward and output hooks. There, a packet has the addresses of
// its real sender and receiver, even if the connection goes through a Service. The rules ignore
// conntrack, so they also affect established connections.

// podKinds replaces kinds if the targets are pods.
var podKinds = map[faultspec.Kind]kind{
	faultspec.Partition: {check: checkPodDrops, apply: applyPodDrops, undo: removeFaultTable},
	faultspec.Loss:      {check: checkPodDrops, apply: applyPodDrops, undo: removeFaultTable},
	faultspec.Latency:   kinds[faultspec.Latency],
}

// flow is the traffic from some addresses to others.
type flow struct {
	from, to []netip.Addr
	// apiPort is "sport" or "dport" if that TCP port must be the API server's.
	apiPort string
}

func incomingFlows(t *faultspec.PodTraffic) []flow {
	return []flow{{from: t.Peers, to: t.Targets}, {from: t.APIServers, to: t.Targets, apiPort: "sport"}}
}

func outgoingFlows(t *faultspec.PodTraffic) []flow {
	return []flow{{from: t.Targets, to: t.Peers}, {from: t.Targets, to: t.APIServers, apiPort: "dport"}}
}

func flowsOf(o faultspec.Order) []flow {
	switch o.Params[faultspec.ParamDirection] {
	case faultspec.In:
		return incomingFlows(o.Pods)
	case faultspec.Out:
		return outgoingFlows(o.Pods)
	}
	return slices.Concat(incomingFlows(o.Pods), outgoingFlows(o.Pods))
}

// addrs returns the flow's addresses in an IP family, separated by commas. ok is false if the flow
// has no traffic in that family.
func (f flow) addrs(family string) (from, to string, ok bool) {
	join := func(addrs []netip.Addr) string {
		var words []string
		for _, a := range addrs {
			if nft.Family(a) == family {
				words = append(words, a.String())
			}
		}
		return strings.Join(words, ",")
	}
	from, to = join(f.from), join(f.to)
	return from, to, from != "" && to != ""
}

// podMatches returns nftables expressions for the affected traffic.
func podMatches(o faultspec.Order) []string {
	var matches []string
	for _, f := range flowsOf(o) {
		for _, family := range []string{nft.IPv4, nft.IPv6} {
			from, to, ok := f.addrs(family)
			if !ok {
				continue
			}
			match := fmt.Sprintf("%[1]s saddr { %[2]s } %[1]s daddr { %[3]s }", family, from, to)
			if f.apiPort != "" {
				match += fmt.Sprintf(" tcp %s %d", f.apiPort, nodespec.APIServerPort)
			}
			matches = append(matches, match)
		}
	}
	return matches
}

// podDelayMatches returns iptables matches for the packets that the target pods receive from their
// peers.
func podDelayMatches(t *faultspec.PodTraffic, family string) []string {
	var matches []string
	for _, f := range incomingFlows(t) {
		from, to, ok := f.addrs(family)
		if !ok {
			continue
		}
		match := fmt.Sprintf("-s %s -d %s", from, to)
		if f.apiPort != "" {
			match += fmt.Sprintf(" -p tcp --%s %d", f.apiPort, nodespec.APIServerPort)
		}
		matches = append(matches, match)
	}
	return matches
}

// podDropRules returns the nftables rules of a partition or of packet loss.
func podDropRules(o faultspec.Order) (string, error) {
	verdict := "counter drop"
	if o.Kind == faultspec.Loss {
		chance, err := lossChance(o)
		if err != nil {
			return "", err
		}
		verdict = chance + " drop"
	}
	table := "inet " + faultTable(o.ID)
	var b strings.Builder
	fmt.Fprintf(&b, "%stable %s {\n", nft.Without(table), table)
	for _, hook := range []string{"input", "forward", "output"} {
		rules(&b, "pods-"+hook, hook+" priority filter", podMatches(o), verdict)
	}
	b.WriteString("}\n")
	return b.String(), nil
}

func checkPodDrops(ctx context.Context, m *Machine, o faultspec.Order) error {
	text, err := podDropRules(o)
	if err != nil {
		return err
	}
	return m.checkRules(ctx, text)
}

func applyPodDrops(ctx context.Context, m *Machine, o faultspec.Order) error {
	text, err := podDropRules(o)
	if err != nil {
		return err
	}
	return m.setRules(ctx, text)
}
