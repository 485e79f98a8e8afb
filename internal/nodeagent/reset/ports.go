package reset

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// ports returns the TCP ports on which each of the pods listens. It goes by the sockets that their
// processes hold, because a pod may share the node's network.
func (n *Node) ports(pods []types.UID) map[types.UID][]int {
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
	all := map[types.UID][]int{}
	for pod, inodes := range sockets {
		table := n.text(procDirs[pod], "net/tcp") + "\n" + n.text(procDirs[pod], "net/tcp6")
		all[pod] = listeningPorts(table, sets.New(inodes...))
	}
	return all
}

// listeningPorts takes the format of /proc/net/tcp.
func listeningPorts(table string, inodes sets.Set[string]) []int {
	const (
		addressField, stateField, inodeField = 1, 3, 9
		listening                            = "0A"
	)
	ports := sets.New[int]()
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) <= inodeField || fields[stateField] != listening || !inodes.Has(fields[inodeField]) {
			continue
		}
		_, digits, _ := strings.Cut(fields[addressField], ":")
		if port, err := strconv.ParseUint(digits, 16, 16); err == nil {
			ports.Insert(int(port))
		}
	}
	return sets.List(ports)
}
