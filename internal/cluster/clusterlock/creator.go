package clusterlock

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// Creator identifies a process, such as the one creating a cluster, so that other processes on the
// host can check whether it is still running. Its string form is
// "BOOT_ID/PID_NAMESPACE/PID/START_TIME".
type Creator struct {
	Boot, PIDNamespace string
	PID                int
	Started            string
}

// ThisProcess returns the Creator for the current process.
func ThisProcess() (Creator, error) { return Process(os.Getpid()) }

// Process returns the Creator for a running process in this PID namespace.
func Process(pid int) (Creator, error) {
	boot, err := host.Boot()
	if err != nil {
		return Creator{}, err
	}
	ns, err := host.PIDNamespace()
	if err != nil {
		return Creator{}, err
	}
	started, err := host.Started(pid)
	if err != nil {
		return Creator{}, err
	}
	return Creator{Boot: boot, PIDNamespace: ns, PID: pid, Started: started}, nil
}

func (c Creator) String() string {
	return fmt.Sprintf("%s/%s/%d/%s", c.Boot, c.PIDNamespace, c.PID, c.Started)
}

// Sees reports whether other belongs to c's boot and PID namespace.
func (c Creator) Sees(other Creator) bool {
	return c.Boot == other.Boot && c.PIDNamespace == other.PIDNamespace
}

// Runs reports whether a process that this one sees is still running.
func (c Creator) Runs() bool {
	started, err := host.Started(c.PID)
	return err == nil && started == c.Started
}

// ParseCreator parses the output of Creator.String. ok is false for any other input.
func ParseCreator(s string) (c Creator, ok bool) {
	parts := strings.Split(s, "/")
	if len(parts) != 4 {
		return Creator{}, false
	}
	pid, err := strconv.Atoi(parts[2])
	if err != nil || pid <= 0 {
		return Creator{}, false
	}
	return Creator{Boot: parts[0], PIDNamespace: parts[1], PID: pid, Started: parts[3]}, true
}

// BuildLabel marks the temporary containers of image builds. Its value is unique to each container.
const BuildLabel = "io.kluster.build"

// HoldBuild returns labels that mark a temporary build container as in use by this process. It
// renews the container's lease until release is called.
func HoldBuild(ctx context.Context, env *cluster.Env) (labels map[string]string, release func(), err error) {
	if labels, err = HolderLabels(); err != nil {
		return nil, nil, err
	}
	labels[BuildLabel] = rand.Text()
	return labels, Hold(ctx, env, provider.Selector{BuildLabel: labels[BuildLabel]}, nil), nil
}
