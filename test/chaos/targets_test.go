package chaos_test

import (
	"cmp"
	"context"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

// target selects the nodes that a fault affects, or the routes that the fault cuts off.
type target func(ctx context.Context, x *experiment) []string

// leader selects the node of the etcd leader.
func leader(ctx context.Context, x *experiment) []string {
	GinkgoHelper()
	var name string
	Eventually(ctx, func(ctx context.Context) string { name = x.etcd.leader(ctx); return name }).
		ShouldNot(BeEmpty(), "a member leads etcd")
	return []string{name}
}

// follower selects the node of an etcd follower, preferring the one with the virtual IP.
func follower(ctx context.Context, x *experiment) []string {
	others := followers(ctx, x)
	if has := holder(ctx, x); slices.Contains(others, has) {
		return []string{has}
	}
	return others[:1]
}

// two selects the node of the etcd leader and one other.
func two(ctx context.Context, x *experiment) []string {
	return append(leader(ctx, x), follower(ctx, x)...)
}

func followers(ctx context.Context, x *experiment) []string {
	first := leader(ctx, x)[0]
	return slices.DeleteFunc(controlPlanes(), func(name string) bool { return name == first })
}

// balancer selects the container that runs the API load balancer.
func balancer(ctx context.Context, x *experiment) []string {
	return []string{cmp.Or(holder(ctx, x), loadBalancer())}
}

// holder returns the control plane that has the virtual IP, or "" if the load balancer uses none.
func holder(ctx context.Context, x *experiment) (name string) {
	GinkgoHelper()
	if !loadbalancer.Get(apiBalancer).Virtual {
		return ""
	}
	Eventually(ctx, func(ctx context.Context) string {
		for _, node := range controlPlanes() {
			r, err := x.engine.Exec(ctx, node, "sh", "-c", `ip -o address show to "$(jq -r .virtualAddr /etc/kluster/node.json)"`)
			if err == nil && len(r.Lines()) > 0 {
				name = node
			}
		}
		return name
	}).ShouldNot(BeEmpty(), "a control plane node should hold the virtual IP")
	return name
}

func everyNode(context.Context, *experiment) []string { return controlPlanes() }

// themselves selects the routes through the fault's targets.
func themselves(_ context.Context, x *experiment) []string { return x.targets }

func everyone(context.Context, *experiment) []string {
	return append([]string{LoadBalancer}, controlPlanes()...)
}

// elsewhere selects the pods on nodes that the fault does not target.
func elsewhere(targets []string, p pod) bool { return !slices.Contains(targets, p.node) }

// elsewhereButLed is like elsewhere, but excludes components with leader election, which exit by
// design when etcd loses quorum.
func elsewhereButLed(targets []string, p pod) bool {
	led := strings.HasPrefix(p.name, "kube-system/kube-scheduler-") || strings.HasPrefix(p.name, "kube-system/kube-controller-manager-")
	return elsewhere(targets, p) && !led
}

func all([]string, pod) bool { return true }

func none([]string, pod) bool { return false }

func butStatic(name string) func([]string, pod) bool {
	return func(targets []string, p pod) bool {
		return !slices.ContainsFunc(targets, func(node string) bool { return strings.HasSuffix(p.name, "/"+name+"-"+node) })
	}
}
