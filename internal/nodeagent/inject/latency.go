package inject

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/delay"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// An NFQUEUE rule passes incoming packets to a process that delays them (see package delay). This
// does not work for outgoing packets: TCP stops sending once about two are queued locally.
//
// netem is not used, because fewer kernels have it, it affects a whole interface, and it delays
// only outgoing packets.

// delayQueue returns a fault's NFQUEUE number. A node is the target of one latency fault at most.
func delayQueue(o faultspec.Order) uint16 { return 27700 + uint16(delayMark(o)) }

// delayMark returns the low byte of the mark on the packets that a fault of pods delays. It is 0 for
// a fault of nodes.
func delayMark(o faultspec.Order) uint8 {
	if o.Pods == nil {
		return 0
	}
	return o.Pods.Tags.Peers
}

// delayChain returns the name of a fault's iptables chain.
func delayChain(id string) string { return "KLUSTER-LATENCY-" + short(id) }

// delayHook returns the iptables table of a fault's chain, and the chain that jumps to it. Packets
// from nodes are queued ahead of conntrack, which would otherwise treat them as lost. Packets to pods
// are marked only when they leave the node.
func delayHook(o faultspec.Order) (table, hook string) {
	if o.Pods != nil {
		return "mangle", "POSTROUTING"
	}
	return "raw", "PREROUTING"
}

// short truncates an ID to fit in chain and link names.
func short(id string) string { return id[:min(len(id), 8)] }

// families lists the iptables binaries for each IP family.
var families = []struct{ family, name, restore string }{
	{nft.IPv4, "iptables", "iptables-restore"},
	{nft.IPv6, "ip6tables", "ip6tables-restore"},
}

// checkLatency tests for kernel support by adding and removing the NFQUEUE rules; there is no other
// way to check. The rules do not affect traffic, because no process reads the queue yet.
func checkLatency(ctx context.Context, m *Machine, o faultspec.Order) error {
	if c, err := delayOf(o); err != nil {
		return err
	} else if c.Jitter > c.Delay {
		return refuse("jitter %v must not exceed delay %v", c.Jitter, c.Delay)
	}
	if err := applyLatency(ctx, m, o); err != nil {
		_ = undoLatency(ctx, m, o)
		return refuse("latency faults require a kernel with CONFIG_NETFILTER_XT_TARGET_NFQUEUE"+
			" (CONFIG_NET_SCH_NETEM is not needed): %v", err)
	}
	return undoLatency(ctx, m, o)
}

func applyLatency(ctx context.Context, m *Machine, o faultspec.Order) error {
	for _, f := range families {
		matches, err := delayMatches(o, f.family)
		if err != nil {
			return err
		}
		if len(matches) == 0 {
			continue
		}
		if _, err := m.Output(ctx, delayRules(o, matches), f.restore, "--noflush", "--wait"); err != nil {
			return err
		}
	}
	return nil
}

// delayMatches returns iptables matches for the packets to delay in an IP family.
func delayMatches(o faultspec.Order, family string) ([]string, error) {
	if o.Pods != nil {
		if nft.Set(family, hosts(o.Pods.Nodes)) == "" {
			return nil, nil
		}
		return []string{fmt.Sprintf("-m mark --mark %#x/0xff", delayMark(o))}, nil
	}
	from, _, err := peerPrefixes(o)
	if err != nil {
		return nil, err
	}
	var matches []string
	for _, p := range from {
		if nft.Family(p.Addr()) == family {
			matches = append(matches, "-s "+p.String())
		}
	}
	return matches, nil
}

// delayRules returns iptables-restore input that queues the matching packets. Packets bypass the
// queue while it has no listener.
func delayRules(o faultspec.Order, matches []string) string {
	table, hook := delayHook(o)
	chain := delayChain(o.ID)
	var b strings.Builder
	fmt.Fprintf(&b, "*%s\n:%s - [0:0]\n", table, chain)
	fmt.Fprintf(&b, "-A %s -j %s\n", hook, chain)
	for _, match := range matches {
		fmt.Fprintf(&b, "-A %s %s -j NFQUEUE --queue-num %d --queue-bypass\n", chain, match, delayQueue(o))
	}
	b.WriteString("COMMIT\n")
	return b.String()
}

// undoLatency removes the latency rules from each IP family that has them.
func undoLatency(ctx context.Context, m *Machine, o faultspec.Order) error {
	table, hook := delayHook(o)
	chain := delayChain(o.ID)
	for _, f := range families {
		for m.run(ctx, f.name, "--wait", "-t", table, "-D", hook, "-j", chain) == nil {
			// Repeat until no matching rule is left.
		}
		have, err := m.Output(ctx, "", f.name, "--wait", "-t", table, "-S")
		if err != nil || !strings.Contains(have, "-N "+chain+"\n") {
			continue
		}
		for _, act := range []string{"-F", "-X"} {
			if err := m.run(ctx, f.name, "--wait", "-t", table, act, chain); err != nil {
				return err
			}
		}
	}
	return nil
}

func delayOf(o faultspec.Order) (delay.Config, error) {
	c := delay.Config{Queue: delayQueue(o)}
	for name, to := range map[string]*time.Duration{faultspec.ParamDelay: &c.Delay, faultspec.ParamJitter: &c.Jitter} {
		var err error
		if *to, err = time.ParseDuration(o.Params[name]); err != nil {
			return c, err
		}
	}
	return c, nil
}

func delayPackets(ctx context.Context, m *Machine, o faultspec.Order) error {
	c, err := delayOf(o)
	if err != nil {
		return err
	}
	return delay.Run(ctx, c, m.Ready)
}
