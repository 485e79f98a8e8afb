package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// selLeader selects the etcd leader's node. selFollowers selects the other etcd nodes.
	selLeader    = "leader"
	selFollowers = "followers"
	selAll       = "all" // all nodes except the load balancer
	// selAny selects a random node of a role, as in "worker/any". The other forms are "worker/all"
	// and a 1-based index, as in "worker/2".
	selAny = "any"
)

// selectorForm matches a selector or a node name.
var selectorForm = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?(/(any|all|[1-9][0-9]{0,2}))?$`)

const selectorHelp = `use a node name, "leader", "followers", "all", "load-balancer", "control-plane/1", "worker/any", "worker/all" or the "$NAME" of an earlier fault`

// Machine is a node or the load balancer of a cluster.
type Machine struct {
	Name    string
	Role    nodespec.Role
	Running bool
}

// find returns the machines that currently match the selectors, without duplicates.
func (r *run) find(ctx context.Context, selectors []string) ([]Machine, error) {
	machines, err := r.cluster.Machines(ctx)
	if err != nil {
		return nil, err
	}
	var found []Machine
	for _, text := range selectors {
		some, err := r.findOne(ctx, machines, text)
		if err != nil {
			return nil, err
		}
		if len(some) == 0 {
			return nil, fmt.Errorf("selector %q matches no nodes", text)
		}
		for _, m := range some {
			if !slices.Contains(found, m) {
				found = append(found, m)
			}
		}
	}
	return found, nil
}

func (r *run) findOne(ctx context.Context, machines []Machine, text string) ([]Machine, error) {
	if name, ok := strings.CutPrefix(text, "$"); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		return pick(machines, func(m Machine) bool { return slices.Contains(r.names[name], m.Name) }), nil
	}
	role, which, ofRole := strings.Cut(text, "/")
	switch {
	case ofRole:
		return selectByRole(machines, nodespec.Role(role), which)
	case text == selAll:
		return pick(machines, func(m Machine) bool { return m.Role != nodespec.RoleLoadBalancer }), nil
	case text == selLeader, text == selFollowers:
		leader, err := r.cluster.Leader(ctx)
		if err != nil {
			return nil, err
		}
		return pick(machines, func(m Machine) bool {
			return m.Role == nodespec.RoleControlPlane && (m.Name == leader) == (text == selLeader)
		}), nil
	case text == string(nodespec.RoleLoadBalancer):
		return pick(machines, func(m Machine) bool { return m.Role == nodespec.RoleLoadBalancer }), nil
	}
	return pick(machines, func(m Machine) bool { return m.Name == text || m.Name == r.cluster.Name()+"-"+text }), nil
}

func selectByRole(machines []Machine, role nodespec.Role, which string) ([]Machine, error) {
	all := pick(machines, func(m Machine) bool { return m.Role == role })
	switch which {
	case selAll:
		return all, nil
	case selAny:
		running := pick(all, func(m Machine) bool { return m.Running })
		if len(running) == 0 {
			return nil, fmt.Errorf("no %s node is running", role)
		}
		return []Machine{running[rand.IntN(len(running))]}, nil
	}
	n, _ := strconv.Atoi(which) // selectorForm allows only a positive number
	if n > len(all) {
		return nil, fmt.Errorf("node %s/%d not found: the cluster has %d node(s) with that role", role, n, len(all))
	}
	return all[n-1 : n], nil
}

func pick(machines []Machine, is func(Machine) bool) []Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m Machine) bool { return !is(m) })
}

func names(machines []Machine) []string {
	all := make([]string, 0, len(machines))
	for _, m := range machines {
		all = append(all, m.Name)
	}
	return all
}

// meets checks that a cluster has enough running nodes of each role.
func (n Needs) meets(machines []Machine) error {
	var errs []error
	for _, need := range []struct {
		role nodespec.Role
		n    int
	}{{nodespec.RoleControlPlane, n.ControlPlanes}, {nodespec.RoleWorker, n.Workers}} {
		have := len(pick(machines, func(m Machine) bool { return m.Role == need.role && m.Running }))
		if have < need.n {
			errs = append(errs, fmt.Errorf("requires %d running %s nodes, but the cluster has %d", need.n, need.role, have))
		}
	}
	return errors.Join(errs...)
}
