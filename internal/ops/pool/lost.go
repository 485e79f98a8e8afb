package pool

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

// ErrLost means that a lease or another reservation has ended without its holder's consent.
var ErrLost = failure.New("the lease was lost", failure.Exit(failure.CodeHost))

// loss says why a reservation ended.
type loss struct {
	Claim  string `json:"claim"`
	Reason string `json:"reason"`
}

// maxLosses limits the size of a record. A holder may ask only after later leases have ended too.
const maxLosses = 5

// losing returns a copy of r that remembers why its current reservation ends.
func (r record) losing(reason string) record {
	r.Lost = slices.Concat([]loss{{r.Claim, reason}}, r.Lost[:min(len(r.Lost), maxLosses-1)])
	return r
}

// whyLost returns the recorded reason why a reservation ended, or "".
func whyLost(all []record, claim string) string {
	for _, r := range all {
		for _, l := range r.Lost {
			if l.Claim == claim {
				return l.Reason
			}
		}
	}
	return ""
}

func lostError(name, reason string) error {
	return fmt.Errorf("cluster %q: %w: %s", name, ErrLost, cmp.Or(reason, "another client has deleted or taken the cluster"))
}

func (me identity) String() string {
	return clusterlock.Holder{Name: me.user, PID: me.process.PID}.String()
}

// whyInvalid describes a reservation that is not valid.
func (me identity) whyInvalid(r reservation) string {
	if me.sees(r) {
		return "its holder has exited"
	}
	return "it expired at " + r.Until.UTC().Format(time.RFC3339) + ", because it was not renewed"
}
