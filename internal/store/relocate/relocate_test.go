package relocate

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

func place(name string, subnet, controlPlanes, workers int) Place {
	p := Place{APIHost: name + "-api", CA: []byte(name + " CA"), Subnets: []netip.Prefix{netip.MustParsePrefix(fmt.Sprintf("10.0.%d.0/24", subnet))}}
	for i := range controlPlanes + workers {
		n := snapshotfmt.Node{Name: fmt.Sprintf("%s-%d", name, i+1), Role: nodespec.RoleWorker, Addrs: []netip.Addr{netip.AddrFrom4([4]byte{10, 0, byte(subnet), byte(i + 2)})}}
		if i < controlPlanes {
			n.Role = nodespec.RoleControlPlane
		}
		p.Nodes = append(p.Nodes, Node{Node: n})
	}
	return p
}

// old-1 becomes new-1, and the worker old-4 becomes new-2. The volumes of old-2 also move to new-2.
func TestApply(t *testing.T) {
	const ready = `"status":{"phase":"Running","podIP":"10.244.0.9","conditions":[{"type":"Ready","status":"True"}]}`
	for _, c := range []struct{ key, value, has, lacks string }{ // an empty "has" means the object is dropped
		{"minions/old-4", `{"metadata":{"name":"old-4"},"spec":{"podCIDR":"10.244.3.0/24"}}`, `minions/new-2 "new-2" 10.244.3.0/24 Restored`, "old"},
		{"minions/old-1", `{"metadata":{"name":"old-1"},"spec":{"taints":[{"key":"mine"},{"key":"node-role.kubernetes.io/control-plane"}]}}`, "mine", "control-plane"},
		{"minions/old-2", `{"metadata":{"name":"old-2"}}`, "", ""},
		{"minions/simulated", `{"metadata":{"name":"simulated"}}`, "simulated", "Restored"},
		{"csinodes/old-2", `{}`, "", ""},
		{"pods/a/stays", `{"spec":{"nodeName":"old-1"},` + ready + `}`, "new-1 Pending", "podIP Ready"},
		{"pods/a/moves", `{"spec":{"nodeName":"old-2"},` + ready + `}`, "Pending", "nodeName"},
		{"pods/a/gated", `{"spec":{"nodeName":"old-1","readinessGates":[{"conditionType":"g"}]},"status":{"conditions":[{"type":"g","status":"True"}]}}`, "True", ""},
		{"pods/a/done", `{"spec":{"nodeName":"old-2"},"status":{"phase":"Succeeded"}}`, "new-2 Succeeded", ""},
		{"pods/a/simulated", `{"spec":{"nodeName":"simulated"},` + ready + `}`, "Running", ""},
		{"pods/a/daemon", `{"metadata":{"ownerReferences":[{"kind":"DaemonSet","controller":true}]},"spec":{"nodeName":"old-2"}}`, "", ""},
		{"pods/a/static", `{"metadata":{"annotations":{"kubernetes.io/config.mirror":"x"}},"spec":{"nodeName":"old-1"}}`, "", ""},
		{"persistentvolumes/v", `{"a":["old-2","old-2/v","old-20","my old-2","{\"n\":\"old-1\"}"]}`, `"new-2" "new-2/v" old-20 old-2" \"new-1\"`, ""},
		{"example.test/things/t", `{"a":["10.0.0.5","10.0.0.130","10.0.0.0/24","10.0.1.5"]}`, `"10.0.7.3","10.0.7.130","10.0.7.0/24","10.0.1.5"`, ""},
		{"daemonsets/a/old-api", `{"name":"old-api","env":[{"name":"KUBERNETES_SERVICE_HOST","value":"old-api"}]}`, `a/old-api "name":"old-api" "value":"new-api"`, ""},
		{"leases/a/leader", `{"spec":{"holderIdentity":"someone"}}`, "holderIdentity", "someone"},
		{"masterleases/10.0.0.2", `{}`, "", ""},
		{"endpointslices/a/s", `{"metadata":{"labels":{"endpointslice.kubernetes.io/managed-by":"endpointslice-controller.k8s.io"}},"endpoints":[{"addresses":["10.244.0.9"]}]}`, "labels", "10.244"},
		{"services/endpoints/a/by-hand", `{"subsets":[{"addresses":[{"ip":"192.0.2.1"}]}]}`, "192.0.2.1", ""},
		{"configmaps/a/old-2", `{"data":{"a":"old-1"}}`, "a/old-2 old-1", ""},
		{"configmaps/kube-system/kube-proxy", `{"data":{"a":"https://old-api:16443"}}`, "//new-api:", ""},
		{"configmaps/a/kube-root-ca.crt", `{"metadata":{"name":"kube-root-ca.crt"},"data":{"ca.crt":"old CA"}}`, "new", "old"},
		{"secrets/a/s", `k8s:enc:"old-1"`, `k8s:enc:"old-1"`, ""},
	} {
		t.Run(c.key, func(t *testing.T) {
			got, err := New(place("old", 0, 3, 1), place("new", 7, 1, 1)).Apply([]*etcddb.Entry{{Key: root + c.key, Value: []byte(c.value)}})
			if err != nil || (len(got) == 0) != (c.has == "") {
				t.Fatalf("%d entries, %v", len(got), err)
			}
			for want, words := range map[bool]string{true: c.has, false: c.lacks} {
				for word := range strings.FieldsSeq(words) {
					if text := got[0].Key + string(got[0].Value); strings.Contains(text, word) != want {
						t.Errorf("has %s should be %t: %s", word, want, text)
					}
				}
			}
		})
	}
}

func TestVolumesMoveToUntaintedNodes(t *testing.T) {
	to := place("new", 0, 1, 1)
	to.Nodes[0].Taints = []string{"any"}
	if heirs := New(place("old", 0, 1, 3), to).Heirs; heirs["old-3"].Name != "new-2" || heirs["old-4"].Name != "new-2" {
		t.Error(heirs)
	}
}

func TestEncryptedPodsAreRefused(t *testing.T) {
	if _, err := Nodes([]*etcddb.Entry{{Key: root + "pods/a/b", Value: []byte("k8s:enc:aescbc:")}}); !errors.Is(err, errEncrypted) {
		t.Error(err)
	}
}

// old-2 has no one-to-one replacement, and its volumes move to new-2.
func TestObjectsNamedLikeANode(t *testing.T) {
	var entries []*etcddb.Entry
	want := map[string]string{}
	for _, o := range []struct{ key, value, after string }{
		{"persistentvolumes/old-2", `{"metadata":{"name":"old-2"},"values":["old-2"],"volumeHandle":"old-2/v"}`, `{"metadata":{"name":"old-2"},"values":["new-2"],"volumeHandle":"new-2/v"}`},
		{"persistentvolumeclaims/old-1/c", `{"namespace":"old-1","volumeName":"old-2","x/selected-node":"old-2"}`, `{"namespace":"old-1","volumeName":"old-2","x/selected-node":"new-2"}`},
		{"namespaces/old-1", `{"name":"old-1"}`, `{"name":"old-1"}`},
		{"example.test/things/old-2", `{"name":"old-2"}`, `{"name":"old-2"}`},
		{"example.test/nodes/old-2", `{"metadata":{"ownerReferences":[{"kind":"Node","name":"old-2"}]}}`, ""},
		{"crd.projectcalico.org/ipamblocks/10-244-0-0-26", `{"spec":{"affinity":"host:old-1"}}`, ""},
		{"csinodes/old-2", `{}`, ""},
	} {
		entries = append(entries, &etcddb.Entry{Key: root + o.key, Value: []byte(o.value)})
		if o.after != "" {
			want[o.key] = o.after
		}
	}
	entries = append(entries, &etcddb.Entry{Key: root + "csinodes/old-1", Value: []byte(`{"name":"old-1"}`)})
	want["csinodes/new-1"] = `{"name":"new-1"}`
	kept, err := New(place("old", 0, 3, 1), place("new", 7, 1, 1)).Apply(entries)
	got := map[string]string{}
	for _, e := range kept {
		got[strings.TrimPrefix(e.Key, root)] = string(e.Value)
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
}
