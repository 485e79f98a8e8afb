package inject

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/internal/nodeagent/delay"
)

// An NFQUEUE rule passes incoming packets to a process that delays them (see package delay). This
// does not work for outgoing packets: TCP stops sending once about two are queued locally.
//
// netem is not used, because fewer kernels have it, it affects a whole interface, and it delays
// only outgoing packets.

// delayQueue is the NFQUEUE number. A node has at most one latency fault at a time.
const delayQueue = 27641

// delayChain returns the name of a fault's iptables chain. The chain is in the raw table, ahead of
// conntrack, because conntrack would otherwise treat the queued packets as lost.
func delayChain(id string) string { return "KLUSTER-LATENCY-" + short(id) }

// short truncates an ID to fit in chain and link names.
func short(id string) string { return id[:min(len(id), 8)] }

// families lists the iptables binaries for each IP family.
var families = []struct {
	v4            bool
	name, restore string
}{{true, "iptables", "iptables-restore"}, {false, "ip6tables", "ip6tables-restore"}}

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
	from, _, err := peerPrefixes(o)
	if err != nil {
		return err
	}
	for _, f := range families {
		text := delayRules(o.ID, from, f.v4)
		if text == "" {
			continue
		}
		if _, err := m.Output(ctx, text, f.restore, "--noflush", "--wait"); err != nil {
			return err
		}
	}
	return nil
}

// delayRules returns iptables-restore input that queues packets from the given prefixes. It returns
// "" if no prefix is in the IP family. Packets bypass the queue while it has no listener.
func delayRules(id string, from []netip.Prefix, v4 bool) string {
	var b strings.Builder
	for _, p := range from {
		if p.Addr().Is4() == v4 {
			fmt.Fprintf(&b, "-A %s -s %s -j NFQUEUE --queue-num %d --queue-bypass\n", delayChain(id), p, delayQueue)
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("*raw\n:%[1]s - [0:0]\n-A PREROUTING -j %[1]s\n%[2]sCOMMIT\n", delayChain(id), b.String())
}

// undoLatency removes the latency rules from each IP family that has them.
func undoLatency(ctx context.Context, m *Machine, o faultspec.Order) error {
	chain := delayChain(o.ID)
	for _, f := range families {
		rule := []string{"--wait", "-t", "raw", "-D", "PREROUTING", "-j", chain}
		for {
			if err := m.run(ctx, f.name, rule...); err != nil {
				break // no matching rule is left
			}
		}
		have, err := m.Output(ctx, "", f.name, "--wait", "-t", "raw", "-S")
		if err != nil || !strings.Contains(have, "-N "+chain+"\n") {
			continue
		}
		for _, act := range []string{"-F", "-X"} {
			if err := m.run(ctx, f.name, "--wait", "-t", "raw", act, chain); err != nil {
				return err
			}
		}
	}
	return nil
}

func delayOf(o faultspec.Order) (delay.Config, error) {
	c := delay.Config{Queue: delayQueue}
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
