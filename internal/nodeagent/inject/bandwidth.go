package inject

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Egress traffic is shaped by an HTB qdisc, which queues packets like a slow link. Ingress traffic
// has already been sent, so it is policed: excess packets are dropped, and TCP senders slow down.

const (
	// rateQueue is the HTB qdisc's handle, and rateClass is its class for rate-limited traffic. Other
	// traffic is not shaped.
	rateQueue, rateClass = "1f:", "1f:1"
	// burst is the burst size in bytes. Packets between containers can be up to 64 KiB.
	burst = 64 << 10
	// The queue holds a quarter of a second of traffic, but at least minQueueBytes.
	queueDivisor  = 4
	minQueueBytes = 2 * burst
)

func bandwidthRules(o faultspec.Order) (string, error) {
	rate, err := faultspec.Rate(o.Params[faultspec.ParamRate])
	if err != nil {
		return "", err
	}
	return filterRules(o, fmt.Sprintf("limit rate over %d bytes/second burst %d bytes counter drop", rate/8, burst), "meta priority set "+rateClass)
}

// checkBandwidth validates the nftables rules and tests HTB support on a temporary link.
func checkBandwidth(ctx context.Context, m *Machine, o faultspec.Order) error {
	text, err := bandwidthRules(o)
	if err != nil {
		return err
	}
	if err := m.checkRules(ctx, text); err != nil || !affectsEgress(o) {
		return err
	}
	probe := "kl-" + short(o.ID)
	if err := addLink(probe, probe+"-e"); err != nil {
		return err
	}
	_, err = m.Output(ctx, "", "tc", "qdisc", "replace", "dev", probe, "root", "handle", rateQueue, "htb")
	if err != nil {
		err = refuse("limiting outgoing traffic requires a kernel with CONFIG_NET_SCH_HTB (use --%s %s instead): %v", faultspec.ParamDirection, faultspec.In, err)
	}
	return errors.Join(err, removeLink(probe))
}

func affectsEgress(o faultspec.Order) bool {
	return slices.ContainsFunc(o.Peers, func(p faultspec.Peer) bool { return p.Out })
}

func applyBandwidth(ctx context.Context, m *Machine, o faultspec.Order) error {
	text, err := bandwidthRules(o)
	if err != nil {
		return err
	}
	if affectsEgress(o) {
		if err := m.addQueues(ctx, o); err != nil {
			return err
		}
	}
	return m.setRules(ctx, text)
}

func (m *Machine) addQueues(ctx context.Context, o faultspec.Order) error {
	rate, err := faultspec.Rate(o.Params[faultspec.ParamRate])
	if err != nil {
		return err
	}
	links, err := linksTo(o.Peers)
	if err != nil {
		return err
	}
	bits, bytes := strconv.FormatInt(rate, 10)+"bit", strconv.Itoa(burst)
	limit := strconv.FormatInt(max(minQueueBytes, rate/8/queueDivisor), 10)
	for _, link := range links {
		for _, args := range [][]string{
			{"qdisc", "add", "dev", link, "root", "handle", rateQueue, "htb"},
			{"class", "add", "dev", link, "parent", rateQueue, "classid", rateClass, "htb", "rate", bits, "burst", bytes, "cburst", bytes, "quantum", bytes},
			{"qdisc", "add", "dev", link, "parent", rateClass, "bfifo", "limit", limit},
		} {
			if err := m.run(ctx, "tc", args...); err != nil {
				return err
			}
		}
	}
	return nil
}

func undoBandwidth(ctx context.Context, m *Machine, o faultspec.Order) error {
	if err := removeFaultTable(ctx, m, o); err != nil {
		return err
	}
	have, err := m.Output(ctx, "", "tc", "qdisc", "show")
	if err != nil {
		return err
	}
	for _, link := range withQueue(have) {
		if err := m.run(ctx, "tc", "qdisc", "del", "dev", link, "root", "handle", rateQueue); err != nil {
			return err
		}
	}
	return nil
}

// withQueue parses "tc qdisc show" output and returns the interfaces with a bandwidth fault qdisc.
func withQueue(text string) []string {
	var links []string
	for line := range strings.Lines(text) {
		// A matching line looks like "qdisc htb 1f: dev eth0 root ...".
		if f := strings.Fields(line); len(f) > 5 && f[1] == "htb" && f[2] == rateQueue && f[5] == "root" {
			links = append(links, f[4])
		}
	}
	return links
}
