package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// probe is a command that prints part of the host's network configuration, with a filter that drops
// the container engine's own entries.
type probe struct {
	name string
	cmd  []string
	keep func(lines []string) []string
}

// probes show the packet rules, queues, routes and links of a host.
var probes = []probe{
	{"iptables", []string{"iptables-save"}, packetRules},
	{"ip6tables", []string{"ip6tables-save"}, packetRules},
	{"iptables-legacy", []string{"iptables-legacy-save"}, packetRules},
	{"ip6tables-legacy", []string{"ip6tables-legacy-save"}, packetRules},
	{"nft", []string{"nft", "--stateless", "list", "ruleset"}, ownTables},
	{"tc", []string{"tc", "qdisc", "show"}, each(enginesQueue)},
	{"ip route", []string{"ip", "route", "show", "table", "all"}, each(enginesDevice)},
	{"ip -6 route", []string{"ip", "-6", "route", "show", "table", "all"}, each(enginesDevice)},
	{"ip rule", []string{"ip", "rule", "show"}, each(nothing)},
	{"ip -6 rule", []string{"ip", "-6", "rule", "show"}, each(nothing)},
	{"ip link", []string{"ip", "-o", "link", "show"}, links},
}

// Runner runs a command on the host and returns its output.
type Runner func(ctx context.Context, cmd ...string) (string, error)

// HostNetwork returns the host's network settings that neither the container engine nor clusters
// should change. Each line starts with the name of its probe. A failed probe is listed as
// unreadable, and HostNetwork returns an error only if all probes fail.
func HostNetwork(ctx context.Context, run Runner) ([]string, error) {
	var all []string
	var errs []error
	for _, p := range probes {
		text, err := p.read(ctx, run)
		if err != nil {
			all, errs = append(all, p.name+": cannot be read"), append(errs, fmt.Errorf("%s: %w", p.cmd[0], err))
			continue
		}
		for _, line := range p.keep(strings.Split(text, "\n")) {
			all = append(all, p.name+": "+line)
		}
	}
	if len(errs) == len(probes) {
		return nil, fmt.Errorf("the host's network cannot be seen; run it as root, with iptables, nft and ip at hand: %w", errors.Join(errs...))
	}
	return all, nil
}

// read runs the command, retrying once because concurrent network changes can make it fail.
func (p probe) read(ctx context.Context, run Runner) (string, error) {
	text, err := run(ctx, p.cmd...)
	if err != nil {
		text, err = run(ctx, p.cmd...)
	}
	return text, err
}

// Changes returns the added lines prefixed with "+" and the removed lines prefixed with "-".
func Changes(before, after []string) []string {
	count := map[string]int{}
	for _, line := range after {
		count[line]++
	}
	for _, line := range before {
		count[line]--
	}
	var out []string
	for line, n := range count {
		switch {
		case n > 0:
			out = append(out, "+ "+line)
		case n < 0:
			out = append(out, "- "+line)
		}
	}
	slices.Sort(out)
	return out
}

// Patterns for the container engine's bridge and veth names, and for values that change on their
// own.
var (
	device   = `(docker0|docker_gwbridge|br-[0-9a-f]{12}|veth[0-9a-f]+)`
	onDevice = regexp.MustCompile(`\bdev ` + device + `\b`)
	varies   = regexp.MustCompile(`\[\d+:\d+\]| refcnt \d+| expires \d+sec| linkdown`)
)

// enginesRules match the iptables rules that the container engine writes. These are its own chains
// (except the user chain), and its bridge and published-port rules in the built-in chains.
var enginesRules = []*regexp.Regexp{
	regexp.MustCompile(`^nat: -A DOCKER `),
	regexp.MustCompile(`^filter: -A DOCKER(-ISOLATION-STAGE-[12]|-FORWARD|-CT|-BRIDGE|-INTERNAL)? `),
	regexp.MustCompile(`^filter: -A FORWARD (! )?-[io] ` + device + ` .*-j (ACCEPT|DOCKER)$`),
	regexp.MustCompile(`^nat: -A POSTROUTING -s \S+ ! -o ` + device + ` -j MASQUERADE$`),
	regexp.MustCompile(`^nat: -A POSTROUTING -s (\S+) -d (\S+) -p (tcp|udp|sctp) .*--dport \d+ -j MASQUERADE$`),
	regexp.MustCompile(`^raw: -A PREROUTING -d \S+ ! -i ` + device + ` -j DROP$`),
	// These built-in chains appear as soon as a table is first read.
	regexp.MustCompile(`^\w+: :(PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) ACCEPT$`),
}

// packetRules returns the lines of iptables-save output, each prefixed with its table name.
func packetRules(lines []string) []string {
	var out []string
	table := ""
	for _, line := range lines {
		line = plain(line)
		switch {
		case line == "", line == "COMMIT", strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "*"):
			table = line[1:]
		default:
			line = table + ": " + line
			if !slices.ContainsFunc(enginesRules, func(r *regexp.Regexp) bool { return r.MatchString(line) }) {
				out = append(out, line)
			}
		}
	}
	return out
}

// sharedTable matches the nftables tables that belong to iptables, which iptables-save already
// shows.
var sharedTable = regexp.MustCompile(`^table ip6? (nat|filter|raw|mangle|security) \{`)

// ownTables returns the lines of the nftables tables that do not belong to iptables.
func ownTables(lines []string) []string {
	var out []string
	table, shared := "", false
	for _, line := range lines {
		if strings.HasPrefix(line, "table ") {
			table, shared = strings.TrimSuffix(line, " {"), sharedTable.MatchString(line)
		}
		if line = plain(line); !shared && line != "" && !strings.HasPrefix(line, "#") {
			out = append(out, table+": "+line)
		}
	}
	return out
}

// linkName matches the interface name in a line of "ip link" output.
var linkName = regexp.MustCompile(`^\d+: ([^:@ ]+)`)

// links returns the names of the links that do not belong to the container engine.
func links(lines []string) []string {
	var out []string
	for _, line := range lines {
		if m := linkName.FindStringSubmatch(line); m != nil && !onDevice.MatchString("dev "+m[1]) {
			out = append(out, m[1])
		}
	}
	return out
}

// each returns a filter that drops the lines for which the given function returns true.
func each(leaves func(line string) bool) func([]string) []string {
	return func(lines []string) []string {
		var out []string
		for _, line := range lines {
			if line = plain(line); line != "" && !leaves(line) {
				out = append(out, line)
			}
		}
		return out
	}
}

func nothing(string) bool { return false }

func enginesDevice(line string) bool { return onDevice.MatchString(line) }

// enginesQueue reports whether a line is the default qdisc of a container's link.
func enginesQueue(line string) bool {
	return enginesDevice(line) && strings.HasPrefix(line, "qdisc noqueue ")
}

func plain(line string) string { return strings.TrimSpace(varies.ReplaceAllString(line, "")) }
