package boot

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// dockerPools are the candidates for the addresses of Docker Engine's networks in a node. Docker's own pools
// would hide the host's containers and other clusters, and so would Podman's.
var dockerPools = []netip.Prefix{
	netip.MustParsePrefix("172.16.240.0/20"),
	netip.MustParsePrefix("10.231.240.0/20"),
	netip.MustParsePrefix("100.127.240.0/20"),
	netip.MustParsePrefix("198.19.240.0/20"),
}

// dockerProxy is missing if a swap took Docker Engine from the node image of an earlier release. A bridge would
// then need br_netfilter, which many hosts do not load.
const dockerProxy = "/usr/local/bin/docker-proxy"

const bridgeName = `(docker0|br-[0-9a-f]{12})`

var (
	dockerBridge = regexp.MustCompile(`^` + bridgeName + `$`)
	// dockerChain does not match DOCKER_OUTPUT and DOCKER_POSTROUTING, with which the host's Docker serves DNS.
	dockerChain = regexp.MustCompile(`^DOCKER(-[A-Z0-9-]+)?$`)
)

// dockerNetwork returns the zero value if Docker Engine cannot have a bridge.
func dockerNetwork(m *Machine) (cri.Bridge, error) {
	if !m.exists(dockerProxy) {
		return cri.Bridge{}, nil
	}

	used, err := usedSubnets(m)
	if err != nil {
		return cri.Bridge{}, err
	}
	route, err := m.Kernel.DefaultRoute()
	if err != nil && !errors.Is(err, hostnet.ErrNoDefaultRoute) {
		return cri.Bridge{}, err
	}

	for _, pool := range dockerPools {
		if !slices.ContainsFunc(used, pool.Overlaps) {
			return cri.Bridge{Pool: pool, MTU: route.MTU}, nil
		}
	}
	m.Log.Warn("Docker Engine gets no bridge, because the cluster uses all candidate subnets", "candidates", dockerPools)
	return cri.Bridge{}, nil
}

// usedSubnets leaves out Docker Engine's own bridges, so that the result is the same while it runs.
func usedSubnets(m *Machine) ([]netip.Prefix, error) {
	links, err := m.Kernel.LinkSubnets()
	if err != nil {
		return nil, err
	}

	used := slices.Concat(m.Node.PodSubnets, m.Node.ServiceSubnets)
	used = append(used, netip.PrefixFrom(m.Node.HostAddr, m.Node.HostAddr.BitLen()))
	for link, subnets := range links {
		if !dockerBridge.MatchString(link) {
			used = append(used, subnets...)
		}
	}
	return used, nil
}

// stopDocker stops Docker Engine and what would outlive it: containers outside pods, bridges and iptables
// rules. A workload that depends on them must fail, as on a migrated host. Docker Engine keeps the stopped
// containers, and creates the rest again when it starts.
func stopDocker(ctx context.Context, m *Machine, runtime cri.Runtime) error {
	containersErr := stopDockerContainers(ctx, m)
	if err := m.controlRuntime(ctx, "stop", runtime); err != nil {
		return err
	}

	// The next runtime works in spite of leftovers.
	if err := errors.Join(containersErr, removeDockerBridges(ctx, m), removeDockerRules(ctx, m)); err != nil {
		m.Log.Warn("cannot remove everything that Docker Engine left running", "error", err)
	}
	return nil
}

func stopDockerContainers(ctx context.Context, m *Machine) error {
	ids, err := m.Kernel.Output(ctx, "", "docker", "ps", "--quiet")
	if err != nil || ids == "" {
		return err
	}
	_, err = m.Kernel.Output(ctx, "", "docker", append([]string{"stop"}, strings.Fields(ids)...)...)
	return err
}

func removeDockerBridges(ctx context.Context, m *Machine) error {
	links, err := os.ReadDir(m.path("/sys/class/net"))
	if err != nil {
		return err
	}
	for _, link := range links {
		if !dockerBridge.MatchString(link.Name()) {
			continue
		}
		if _, err := m.Kernel.Output(ctx, "", "ip", "link", "delete", link.Name()); err != nil {
			return err
		}
	}
	return nil
}

func removeDockerRules(ctx context.Context, m *Machine) error {
	saved, err := m.Kernel.Output(ctx, "", "iptables-save")
	if err != nil {
		return err
	}
	_, err = m.Kernel.Output(ctx, withoutDockerRules(saved), "iptables-restore", "--noflush", "--wait")
	return err
}

// withoutDockerRules turns the output of iptables-save into input for "iptables-restore --noflush" that deletes
// Docker Engine's chains, the jumps to them and the rules for its bridges.
func withoutDockerRules(saved string) string {
	isDockers := func(word string) bool { return dockerChain.MatchString(word) || dockerBridge.MatchString(word) }

	var script, chains strings.Builder
	for line := range strings.Lines(saved) {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "*"):
			script.WriteString(line)
		case strings.HasPrefix(line, ":") && dockerChain.MatchString(words[0][1:]):
			script.WriteString(line) // declaring a chain flushes it
			fmt.Fprintf(&chains, "-X %s\n", words[0][1:])
		case strings.HasPrefix(line, "-A ") && !isDockers(words[1]) && slices.ContainsFunc(words, isDockers):
			script.WriteString("-D" + line[2:])
		case strings.HasPrefix(line, "COMMIT"):
			script.WriteString(chains.String() + line)
			chains.Reset()
		}
	}
	return script.String()
}
