//go:build linux

package requests

import (
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestAComponentIsFoundByItsContainer(t *testing.T) {
	for _, test := range []struct {
		binary, container string
		want              bool
	}{
		{binary: "my-scheduler", container: agentapi.Scheduler, want: true},
		{binary: agentapi.Scheduler, container: "second-scheduler"},
	} {
		n := newFakeNode(t)
		n.start(2, test.binary, "/kubelet/kubepods/pod"+strings.Repeat("a", 32)+"/"+containerID)
		n.write("/var/log/containers/"+test.container+"-node_kube-system_"+test.container+"-"+containerID+".log", "")

		if got := n.processes()[0].isComponent(agentapi.Scheduler); got != test.want {
			t.Errorf("%s in the container %s is the scheduler: got %t, want %t", test.binary, test.container, got, test.want)
		}
	}
}
