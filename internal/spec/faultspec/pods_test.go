package faultspec

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestPodsSurviveAsAParameter(t *testing.T) {
	for _, pods := range []Pods{
		{Namespace: "ns"},
		{Namespace: "ns", Name: "web-0.a"},
		{Namespace: "ns", Selector: "app.kubernetes.io/name=web,tier in (a, b)"},
		{Namespace: "ns", Selector: "!canary"},
	} {
		spec, err := Spec{Kind: Latency}.WithPods(&pods, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := spec.Complete(); err != nil {
			t.Errorf("%+v: %v", pods, err)
		}
		if got, err := ParsePods(spec.Params[ParamPods]); got != pods || err != nil {
			t.Errorf("got %+v, %v; want %+v", got, err, pods)
		}
	}
}

func TestAmbiguousPodsAreRejected(t *testing.T) {
	for _, pods := range []Pods{{Namespace: "ns", Selector: "canary"}, {Namespace: "ns", Name: "a", Selector: "app=b"}} {
		if _, err := (Spec{}).WithPods(nil, &pods); err == nil {
			t.Errorf("%+v was accepted", pods)
		}
	}
}

func TestInvalidFaultsOfPods(t *testing.T) {
	type params = map[string]string
	for want, spec := range map[string]Spec{
		"must start with a namespace":       {Kind: Partition, Params: params{"pods": "app=web"}},
		"neither a pod name nor":            {Kind: Partition, Params: params{"pods": "ns/Web 1"}},
		"unable to parse requirement":       {Kind: Partition, Params: params{"pods": "ns/app in ("}},
		"either nodes or pods":              {Kind: Loss, Nodes: []string{"n"}, Params: params{"pods": "ns"}},
		`must be "apiserver"`:               {Kind: Loss, Params: params{"pods": "ns", "from": "worker-1"}},
		"only if the targets are pods":      {Kind: Latency, Nodes: []string{"n"}, Params: params{"from": "apiserver"}},
		`bandwidth has no parameter "pods"`: {Kind: Bandwidth, Params: params{"pods": "ns"}},
		"the API server can be peers only":  {Kind: Latency, Nodes: []string{"n"}, Params: params{"from-pods": "ns"}},
	} {
		if _, err := spec.Complete(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error = %v, want %q", spec, err, want)
		}
	}
}

func TestDeletedPodsStayAffected(t *testing.T) {
	deleted, reused := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	now := Sides{Known: []netip.Addr{reused}}
	now.KeepDeleted(Sides{Targets: Side{Addrs: []netip.Addr{deleted, reused}}})
	if !slices.Equal(now.Targets.Addrs, []netip.Addr{deleted}) {
		t.Errorf("got %v, want only %v", now.Targets.Addrs, deleted)
	}
}
