package chaos_test

import (
	"cmp"
	"context"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
)

// target picks the machines of a fault, or the ways that it cuts off.
type target func(ctx context.Context, x *experiment) []string

// leader is the control plane whose member leads etcd.
func leader(ctx context.Context, x *experiment) []string {
	GinkgoHelper()
	var name string
	Eventually(ctx, func(ctx context.Context) string { name = x.etcd.leader(ctx); return name }).
		ShouldNot(BeEmpty(), "a member leads etcd")
	return []string{name}
}

// follower is a control plane whose member does not: the one with the virtual address, if it is among
// them.
func follower(ctx context.Context, x *experiment) []string {
	others := followers(ctx, x)
	if has := holder(ctx, x); slices.Contains(others, has) {
		return []string{has}
	}
	return others[:1]
}

// two are the leader's and another.
func two(ctx context.Context, x *experiment) []string {
	return append(leader(ctx, x), follower(ctx, x)...)
}

func followers(ctx context.Context, x *experiment) []string {
	first := leader(ctx, x)[0]
	return slices.DeleteFunc(controlPlanes(), func(name string) bool { return name == first })
}

// balancer is where the program runs that leads to the API.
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
	}).ShouldNot(BeEmpty(), "a control plane has the virtual address")
	return name
}

func everyNode(context.Context, *experiment) []string { return controlPlanes() }

// themselves are the ways through the machines of the fault, everyone all ways.
func themselves(_ context.Context, x *experiment) []string { return x.targets }

func everyone(context.Context, *experiment) []string {
	return append([]string{LoadBalancer}, controlPlanes()...)
}

// Pods that have nothing to do with a fault: those of other nodes, all of those but leaders, all
// of them, none, or all but a static pod of the targets.
func elsewhere(targets []string, p pod) bool { return !slices.Contains(targets, p.node) }

// elsewhereButLed leaves out what works only while it is the leader among its like: without a quorum
// it cannot stay so, and ends, as it is made to.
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
