//go:build linux

package requests

import (
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestAPodsPortsAreThoseOfItsOwnListeningSockets(t *testing.T) {
	n := newFakeNode(t)
	n.start(7, "server", cgroupOf(podA))
	n.write("/proc/7/net/tcp", `sl local_address rem_address st tx_queue:rx_queue tr:when retrnsmt uid timeout inode
0: 00000000:1F90 00000000:0000 0A 0:0 0:0 0 0 0 100
1: 0100007F:C000 0100007F:1F90 01 0:0 0:0 0 0 0 101
2: 00000000:0016 00000000:0000 0A 0:0 0:0 0 0 0 999`)
	n.write("/proc/7/net/tcp6", "0: 00000000000000000000000000000000:0050 0:0 0A 0:0 0:0 0 0 0 102")
	n.must(os.MkdirAll(n.path("/proc/7/fd"), 0o755))
	for _, inode := range []string{"100", "101", "102"} {
		n.must(os.Symlink("socket:["+inode+"]", n.path("/proc/7/fd", inode)))
	}
	expect(t, "ports", n.ports([]types.UID{podA, podB}), map[types.UID][]int{podA: {80, 8080}})
}

func TestAPortIsLoopbackOnlyIfAllOfItsAddressesAre(t *testing.T) {
	for _, tt := range []struct {
		name      string
		addresses []string
		want      bool
	}{
		{"0.0.0.0", []string{"00000000"}, false},
		{"10.244.0.127", []string{"7F00F40A"}, false},
		{"127.0.0.1", []string{"0100007F"}, true},
		{"::1", []string{"00000000000000000000000001000000"}, true},
		{"::ffff:127.0.0.1", []string{"0000000000000000FFFF00000100007F"}, true},
		{"127.0.0.1 and ::", []string{"0100007F", "00000000000000000000000000000000"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var table string
			for _, address := range tt.addresses {
				table += "0: " + address + ":0050 0:0 0A 0:0 0:0 0 0 0 100\n"
			}
			expect(t, "listeners", listeningPorts(table, sets.New("100")), []agentapi.Listener{{Port: 80, Loopback: tt.want}})
		})
	}
}
