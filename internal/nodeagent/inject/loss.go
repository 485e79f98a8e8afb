package inject

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Outgoing packets are discarded by forwarding them to a "sink" interface that is down. A plain
// drop rule would not act like real packet loss, because the sender would notice: UDP gets an
// error, and TCP does not count the packet as sent.
const (
	sink    = "kluster-sink"
	sinkEnd = "kluster-sink-e" // the sink's veth peer
)

// deleteLossTables returns nft input that deletes a loss fault's tables: inet for ingress and
// netdev for egress.
func deleteLossTables(id string) string {
	return nft.Without("inet "+faultTable(id)) + nft.Without("netdev "+faultTable(id))
}

// The loss rules draw a random number below lossParts for each packet, so the loss rate can be set
// in steps of 0.01%.
const lossParts = 10_000

// lossChance returns an nftables expression that matches the percentage of packets to drop.
func lossChance(o faultspec.Order) (string, error) {
	percent, err := strconv.ParseFloat(o.Params[faultspec.ParamPercent], 64)
	if err != nil {
		return "", err
	}
	// nft rejects a bound that the random number cannot reach, so 100% needs "<=".
	highest := int(math.Round(percent*lossParts/100)) - 1
	return fmt.Sprintf("numgen random mod %d <= %d counter", lossParts, highest), nil
}

// lossRules returns nftables rules that drop a percentage of the traffic to and from the peer
// nodes. Outgoing packets are dropped by forwarding them to the interface sinkLink.
func lossRules(o faultspec.Order, sinkLink string) (string, error) {
	chance, err := lossChance(o)
	if err != nil {
		return "", err
	}
	from, to, err := peerPrefixes(o)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString(deleteLossTables(o.ID))
	if len(from) > 0 {
		fmt.Fprintf(&b, "table inet %s {\n", faultTable(o.ID))
		rules(&b, "arrival", fmt.Sprintf("prerouting priority %d", onArrival), matchPrefixes("saddr", from), chance+" drop")
		b.WriteString("}\n")
	}
	if len(to) == 0 {
		return b.String(), nil
	}
	links, err := linksTo(o.Peers)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(&b, "table netdev %s {\n", faultTable(o.ID))
	for i, link := range links {
		hook := fmt.Sprintf("egress device %q priority 0", link)
		rules(&b, fmt.Sprintf("leaving-%d", i), hook, matchPrefixes("daddr", to), fmt.Sprintf("%s fwd to %q", chance, sinkLink))
	}
	b.WriteString("}\n")
	return b.String(), nil
}

// randomRule is the smallest rule set that needs the kernel's random number expression.
const randomRule = "table inet kluster-check {\n\tchain check {\n\t\tnumgen random mod 2 == 0 counter\n\t}\n}\n"

// checkLoss validates the packet loss rules with the kernel. The interface that they forward
// dropped packets to does not exist yet, so the check substitutes "lo".
func checkLoss(ctx context.Context, m *Machine, o faultspec.Order) error {
	text, err := lossRules(o, "lo")
	if err != nil {
		return err
	}
	err = m.checkRules(ctx, text)
	if err == nil {
		return nil
	}
	if m.checkRules(ctx, randomRule) != nil {
		return refuse("%v; dropping packets at random requires a kernel with CONFIG_NFT_NUMGEN", err)
	}
	return refuse("%v; dropping outgoing packets requires Linux 5.16 with CONFIG_NETFILTER_EGRESS (on older kernels, use --%s %s)", err, faultspec.ParamDirection, faultspec.In)
}

func applyLoss(ctx context.Context, m *Machine, o faultspec.Order) error {
	if err := addLink(sink, sinkEnd); err != nil {
		return err
	}
	text, err := lossRules(o, sink)
	if err != nil {
		return err
	}
	return m.setRules(ctx, text)
}

func undoLoss(ctx context.Context, m *Machine, o faultspec.Order) error {
	if err := m.setRules(ctx, deleteLossTables(o.ID)); err != nil {
		return err
	}
	return removeLink(sink)
}

// addLink creates a veth pair and leaves it down.
func addLink(name, end string) error {
	err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: name}, PeerName: end})
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("creating link %s: %w", name, err)
	}
	return nil
}

func removeLink(name string) error {
	link, err := netlink.LinkByName(name)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		return nil
	}
	if err == nil {
		err = netlink.LinkDel(link)
	}
	if err != nil {
		return fmt.Errorf("removing link %s: %w", name, err)
	}
	return nil
}
