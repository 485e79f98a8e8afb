// Package ipam implements the kluster-ipam CNI plugin. The CNI config is written before the node
// knows its pod CIDRs, so the plugin waits for them and then delegates to the standard host-local
// plugin.
package ipam

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// dataDir holds host-local's leases. It is on tmpfs because no pod survives a node restart.
const dataDir = "/run/cni-ipam-state"

// poll is how often the CNI ADD command checks for the pod CIDRs.
const poll = 50 * time.Millisecond

// Request is one invocation of the plugin.
type Request struct {
	Command string // CNI_COMMAND: ADD, DEL, CHECK, VERSION ...
	Config  []byte // the network configuration from stdin
	// NetworkFile is the file where the pod CIDRs are published.
	NetworkFile string
}

// ErrNoRanges is returned when the node did not get its pod CIDRs in time.
var ErrNoRanges = errors.New("the node has no pod CIDR yet")

// Delegate returns the config to pass to the host-local plugin. If ok is false, the caller should
// skip host-local. For a CNI ADD command, Delegate waits for the pod CIDRs until ctx is done.
func Delegate(ctx context.Context, r Request) (config []byte, ok bool, err error) {
	if r.Command == "VERSION" {
		return r.Config, true, nil
	}
	ranges, err := ranges(ctx, r)
	if err != nil {
		return nil, false, fmt.Errorf("%w: %w", ErrNoRanges, err)
	}
	if len(ranges) == 0 {
		// Nothing to release: pod CIDRs and IP allocations are both cleared when the node restarts.
		return nil, false, nil
	}
	config, err = rewrite(r.Config, ranges)
	return config, true, err
}

// ranges reads the node's pod CIDRs. If they are not published yet, the result depends on the CNI
// command: ADD waits, CHECK fails, and other commands get nil.
func ranges(ctx context.Context, r Request) ([]netip.Prefix, error) {
	for {
		var published nodespec.PodRanges
		err := files.ReadJSON(r.NetworkFile, &published)
		switch {
		case !errors.Is(err, os.ErrNotExist) || r.Command == "CHECK":
			return published.Ranges, err
		case r.Command != "ADD":
			return nil, nil
		case !wait.For(ctx, poll):
			return nil, err
		}
	}
}

// rewrite replaces the config's "ipam" section with one for host-local and preserves all other
// fields.
func rewrite(config []byte, ranges []netip.Prefix) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(config, &fields); err != nil {
		return nil, fmt.Errorf("reading the network configuration: %w", err)
	}
	var subnets, routes []any
	for _, r := range ranges {
		all := "0.0.0.0/0"
		if r.Addr().Is6() {
			all = "::/0"
		}
		subnets = append(subnets, []any{map[string]any{"subnet": r}})
		routes = append(routes, map[string]any{"dst": all})
	}
	fields["ipam"] = encode.JSON(map[string]any{"type": "host-local", "dataDir": dataDir, "ranges": subnets, "routes": routes})
	return encode.JSON(fields), nil
}
