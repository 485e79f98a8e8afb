package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/provider"
)

// Creator names the process that makes a cluster, as
// "<boot id>/<pid namespace>/<pid>/<start time>": enough for a
// later process on the same machine to tell whether it still runs.
type Creator struct {
	Boot, PIDNamespace string
	PID                int
	Started            string
}

// ThisProcess is the creator that this process is.
func ThisProcess() (Creator, error) {
	boot, err := host.Boot()
	if err != nil {
		return Creator{}, err
	}
	ns, err := host.PIDNamespace()
	if err != nil {
		return Creator{}, err
	}
	started, err := host.Started(os.Getpid())
	if err != nil {
		return Creator{}, err
	}
	return Creator{Boot: boot, PIDNamespace: ns, PID: os.Getpid(), Started: started}, nil
}

func (c Creator) String() string {
	return fmt.Sprintf("%s/%s/%d/%s", c.Boot, c.PIDNamespace, c.PID, c.Started)
}

// ParseCreator reads what String wrote; ok is false for anything else.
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

// BuildLabel marks the throw-away machines of image builds, each with an ID of
// its own.
const BuildLabel = "io.kluster.build"

// HoldBuild returns the labels of a throw-away machine, and renews its lease until release is called.
func (m *Manager) HoldBuild(ctx context.Context) (labels map[string]string, release func(), err error) {
	if labels, err = HolderLabels(); err != nil {
		return nil, nil, err
	}
	labels[BuildLabel] = rand.Text()
	return labels, m.Hold(ctx, provider.Selector{BuildLabel: labels[BuildLabel]}, nil), nil
}
