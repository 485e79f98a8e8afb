package cluster

import (
	"crypto/rand"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/nodespec"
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

// MayRun reports whether the creator may still be running, seen from viewer. A
// process of another PID namespace cannot be seen, so it may; one of another
// boot cannot.
func (c Creator) MayRun(viewer Creator, started func(pid int) (string, error)) bool {
	if c.Boot != viewer.Boot {
		return false
	}
	if c.PIDNamespace != viewer.PIDNamespace {
		return true
	}
	now, err := started(c.PID)
	return err == nil && now == c.Started
}

// mayHold is MayRun for the creator of a node with that provider.Node.HeldUntil. Where the
// provider keeps track, it knows better of a process that cannot be seen.
func (c Creator) mayHold(viewer Creator, heldUntil time.Time) bool {
	if heldUntil.IsZero() || c.seenBy(viewer) {
		return c.MayRun(viewer, host.Started)
	}
	return time.Now().Before(heldUntil)
}

func (c Creator) seenBy(viewer Creator) bool {
	return c.Boot == viewer.Boot && c.PIDNamespace == viewer.PIDNamespace
}

// BuildLabel marks the throw-away machines of image builds, each with an ID of
// its own.
const BuildLabel = "io.kluster.build"

// BuildLabels mark a machine that a build needs, and say whose it is.
func BuildLabels() map[string]string {
	labels := map[string]string{BuildLabel: rand.Text()}
	if self, err := ThisProcess(); err == nil {
		labels[nodespec.LabelCreator] = self.String()
	}
	return labels
}
