package pool

import (
	"crypto/rand"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const recordVersion = 2

// record is the state of one pooled cluster. All clients of the provider can read it, so it holds no
// secrets. For compatibility, fields may be added but never changed.
type record struct {
	Version int    `json:"version"`
	Name    string `json:"name"`
	// Pool is the name of a named pool, or the ID of a private one.
	Pool   string `json:"pool"`
	Shared bool   `json:"shared,omitempty"`
	// Client made the last lease. A private pool has no other client.
	Client string `json:"client"`
	// Lease is the Claim of the last lease or background reset, which names its leaseFile.
	Lease string `json:"lease,omitempty"`
	source
	settings
	// Timeout is the last lease's limit for a reset.
	Timeout time.Duration `json:"timeout,omitempty"`
	// Baseline is the value that Images had when the cluster was created, if that differs.
	Baseline []string `json:"baseline,omitempty"`
	// RestartPods and RestartsSafely hold the last lease's restart policy, which the reset after it follows.
	RestartPods    bool `json:"restartPods,omitempty"`
	RestartsSafely bool `json:"restartsSafely,omitempty"`
	// Recreate is true if the last lease asked for a new cluster in place of that reset.
	Recreate bool `json:"recreate,omitempty"`
	// Deferred is true if only the next lease can reset the cluster, because that needs its images.
	Deferred bool `json:"deferred,omitempty"`
	// Lost lists the last leases that ended without their holders' consent.
	Lost []loss `json:"lost,omitempty"`
	// Creation is a unique ID that distinguishes the cluster from others of the same name. It is saved
	// before the cluster is created, so that the pool also recognizes a half-created cluster.
	Creation string `json:"creation"`
	// Complete is true if the cluster is reusable: it was fully created and is not being deleted.
	Complete bool      `json:"complete"`
	State    State     `json:"state"`
	Since    time.Time `json:"since"`
	// Clean is true if a reset has succeeded since the last lease. Problem says why it has failed.
	Clean   bool   `json:"clean,omitempty"`
	Problem string `json:"problem,omitempty"`
	reservation

	// stored is the provider's version of the record, and former is set if a file still holds it.
	stored string
	former *formerRecord
	// abandoned is true if the cluster is free only because its reservation is no longer valid.
	abandoned bool
}

func (r record) restartPolicy() reset.RestartPolicy {
	switch {
	case r.RestartPods:
		return reset.RestartAll
	case r.RestartsSafely:
		return reset.RestartSafely
	}
	return reset.RestartNone
}

// baseline returns the digests of the images that the cluster was created with.
func (r record) baseline() []string {
	if r.Baseline == nil {
		return r.Images
	}
	return r.Baseline
}

// source says what a cluster was created from. See poolKey.
type source struct {
	Key    string   `json:"key"`
	Images []string `json:"images,omitempty"`
	Inputs []string `json:"inputs,omitempty"`
	// Family is a hash of the configuration, and Origin of the file and flags that it came from. Either
	// stays the same if the user edits an input.
	Family string `json:"family,omitempty"`
	Origin string `json:"origin,omitempty"`
	// Addresses are the cluster's fixed host ports and node subnets.
	Addresses []string `json:"addresses,omitempty"`
}

// settings are those of a named pool. Each lease copies them from the record that has the newest ones.
type settings struct {
	Size int           `json:"size,omitempty"`
	Idle time.Duration `json:"idle,omitempty"`
	// Revision counts the changes.
	Revision int `json:"revision,omitempty"`
}

func settingsOf(pool string, all []record) (newest settings) {
	for _, r := range all {
		if r.Shared && r.Pool == pool && r.Revision > newest.Revision {
			newest = r.settings
		}
	}
	return newest
}

// reservation is a process's exclusive right to a cluster. It is empty if the cluster is free.
type reservation struct {
	// Holder is a clusterlock.Creator, and User its USER@HOST.
	Holder string `json:"holder,omitempty"`
	User   string `json:"user,omitempty"`
	// Claim is a random ID.
	Claim string `json:"claim,omitempty"`
	// Until is when the reservation expires, unless it is renewed.
	Until time.Time `json:"until,omitzero"`
}

func (r reservation) free() bool { return r.Holder == "" }

func (r reservation) holder() clusterlock.Creator {
	c, _ := clusterlock.ParseCreator(r.Holder) // an unparsable holder expires like a remote one
	return c
}

func (r reservation) renewalIsDue() bool {
	return time.Until(r.Until) <= clusterlock.LeaseTime-clusterlock.RenewEvery
}

// activity says who has reserved the cluster, and what for.
func (r record) activity() string {
	verbs := map[State]string{Leased: "held", resetting: "being reset", Pausing: "being paused", Deleting: "being deleted"}
	if r.free() {
		return r.Name + " is idle"
	}
	return fmt.Sprintf("%s is %s by %s", r.Name, verbs[r.State], clusterlock.Holder{Name: r.User, PID: r.holder().PID})
}

// inBackground reports whether a background process has reserved the cluster, and will free it.
func (r record) inBackground() bool { return r.State == Pausing || r.State == resetting }

// freed returns a copy of r that no process holds. If this ends a lease, the idle timer restarts.
func (r record) freed(state State) record {
	if r.State == Leased {
		r.Since = time.Now()
	}
	r.reservation, r.State = reservation{}, state
	return r
}

// identity describes this process to other clients, and judges their reservations.
type identity struct {
	client, user string
	process      clusterlock.Creator
	runs         func(clusterlock.Creator) bool
}

func (me identity) newReservation() reservation {
	return reservation{Holder: me.process.String(), User: me.user, Claim: rand.Text()}
}

// sees reports whether this process can check if a holder is running. The host name must match too,
// because VMs that were cloned from a running one share a boot ID.
func (me identity) sees(r reservation) bool { return r.User == me.user && me.process.Sees(r.holder()) }

// isValid judges a reservation like a cluster lock: by its process, or else by its expiry.
func (me identity) isValid(r reservation) bool {
	if me.sees(r) {
		return me.runs(r.holder())
	}
	return time.Now().Before(r.Until)
}

// mayUse reports whether r belongs to a named pool, or to a private pool of this client.
func (me identity) mayUse(r record) bool { return r.Shared || r.Client == me.client }
