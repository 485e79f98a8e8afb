package requests

import (
	"context"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func (n *Node) measurePods(ctx context.Context, want agentapi.Measure) (agentapi.Measured, error) {
	measured := agentapi.Measured{Listeners: n.listeners(want.Pods)}
	for _, socket := range want.Sockets {
		if conn, err := new(net.Dialer).DialContext(ctx, "unix", n.path(socket)); err == nil {
			conn.Close()
			measured.Sockets = append(measured.Sockets, socket)
		}
	}
	if len(want.Probes) == 0 {
		return measured, nil
	}

	err := n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		ids := slices.Sorted(maps.Keys(want.Probes))
		passed := xslices.ParallelMap(ids, func(id string) bool { return c.passes(ctx, id, want.Probes[id]) })
		for i, id := range ids {
			if !passed[i] {
				measured.Failing = append(measured.Failing, id)
			}
		}
		return nil
	})
	return measured, err
}

// ports is like listeners, for the numbers alone.
func (n *Node) ports(pods []types.UID) map[types.UID][]int {
	all := map[types.UID][]int{}
	for pod, listeners := range n.listeners(pods) {
		all[pod] = xslices.Map(listeners, func(l agentapi.Listener) int { return l.Port })
	}
	return all
}

// listeners returns the TCP ports on which each of the pods listens. It goes by the sockets that their
// processes hold, because a pod may share the node's network.
func (n *Node) listeners(pods []types.UID) map[types.UID][]agentapi.Listener {
	if len(pods) == 0 {
		return nil
	}
	sockets, procDirs := map[types.UID][]string{}, map[types.UID]string{}
	for _, p := range n.processes() {
		if !slices.Contains(pods, p.pod) {
			continue
		}
		for _, descriptor := range n.glob(p.dir() + "/fd/*") {
			target, _ := os.Readlink(n.path(descriptor)) // it may have been closed
			if inode, isSocket := strings.CutPrefix(target, "socket:["); isSocket {
				sockets[p.pod] = append(sockets[p.pod], strings.TrimSuffix(inode, "]"))
			}
		}
		if procDirs[p.pod] == "" { // the oldest process is the least likely to exit
			procDirs[p.pod] = p.dir()
		}
	}
	all := map[types.UID][]agentapi.Listener{}
	for pod, inodes := range sockets {
		table := n.text(procDirs[pod], "net/tcp") + "\n" + n.text(procDirs[pod], "net/tcp6")
		all[pod] = listeningPorts(table, sets.New(inodes...))
	}
	return all
}

// listeningPorts takes the format of /proc/net/tcp.
func listeningPorts(table string, inodes sets.Set[string]) []agentapi.Listener {
	const (
		addressField, stateField, inodeField = 1, 3, 9
		listening                            = "0A"
	)
	ports, reachable := sets.New[int](), sets.New[int]()
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) <= inodeField || fields[stateField] != listening || !inodes.Has(fields[inodeField]) {
			continue
		}
		address, digits, _ := strings.Cut(fields[addressField], ":")
		port, err := strconv.ParseUint(digits, 16, 16)
		if err != nil {
			continue
		}
		ports.Insert(int(port))
		if !loopback.MatchString(address) {
			reachable.Insert(int(port))
		}
	}
	return xslices.Map(sets.List(ports), func(port int) agentapi.Listener {
		return agentapi.Listener{Port: port, Loopback: !reachable.Has(port)}
	})
}

// loopback matches 127.0.0.0/8, its IPv4-mapped form and ::1, as little-endian words in hexadecimal.
var loopback = regexp.MustCompile(`^(?:(?:0{16}FFFF0000)?\w{6}7F|0{24}01000000)$`)
