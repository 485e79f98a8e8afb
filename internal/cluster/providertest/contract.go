package providertest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/cluster/providertest/program"
	"github.com/kluster-project/kluster/provider"
)

// Label is set on every node and network that Contract creates.
const Label = "io.kluster.test"

// Options configures Contract.
type Options struct {
	// Prefix is prepended to the name of every object that Contract creates.
	Prefix string
	// Image is the image that the test nodes run. Create it with BuildImage or [Image].
	Image v1.Image
	// Offer, if not nil, makes a loaded image available to the machines that will run the nodes.
	Offer func(ref string) error
	// CopyFromHidesOwners is true if CopyFrom reports root as the owner of all files. The tests then
	// check ownership inside the node instead.
	CopyFromHidesOwners bool
}

// Contract tests that p behaves as the provider package documents. It creates its own nodes and
// networks and removes them afterwards. It does not touch any other objects.
func Contract(t *testing.T, p provider.Provider, opts Options) {
	t.Helper()
	s := &suite{p: p, image: opts.Image, hidesOwners: opts.CopyFromHidesOwners, prefix: opts.Prefix + randomText() + "-"}
	s.ref = s.prefix + "image:1"
	s.do(t, p.Abilities().Images.LoadImage(t.Context(), s.ref, opts.Image, nil))
	t.Cleanup(func() {
		wantIs(t, p.Abilities().Images.RemoveImage(context.WithoutCancel(t.Context()), s.ref), nil)
	})
	if opts.Offer != nil {
		s.do(t, opts.Offer(s.ref))
	}
	own := hostClusterTests
	if s.isEngine() {
		own = engineTests
	}
	for _, test := range slices.Concat(commonTests, own) {
		t.Run(test.name, func(t *testing.T) { test.run(s.fresh(t, test.name), t) })
	}
}

type test struct {
	name string
	run  func(s *suite, t *testing.T)
}

var commonTests = []test{
	{"Host", (*suite).TestHost},
	{"Networks", (*suite).TestNetworks},
	{"NodeLife", (*suite).TestNodeLife},
	{"Restart", (*suite).TestRestart},
	{"NodeClashes", (*suite).TestNodeClashes},
	{"NodeMissing", (*suite).TestNodeMissing},
	{"Copy", (*suite).TestCopy},
	{"FilesOutliveStop", (*suite).TestFilesOutliveStop},
	{"SharedVolumes", (*suite).TestSharedVolumes},
	{"Logs", (*suite).TestLogs},
	{"Use", (*suite).TestUse},
	{"Exec", (*suite).TestExec},
	{"ExecErrors", (*suite).TestExecErrors},
	{"ExecCancel", (*suite).TestExecCancel},
	{"Remove", (*suite).TestRemove},
	{"StaleRecords", (*suite).TestStaleRecords},
	{"ConcurrentRecords", (*suite).TestConcurrentRecords},
	{"Cancelled", (*suite).TestCancelled},
}

// engineTests lists the tests for container engines, which support all optional features.
var engineTests = []test{
	{"Images", (*suite).TestImages},
	{"CopyToVolume", (*suite).TestCopyToVolume},
	{"ReadImage", (*suite).TestReadImage},
	{"NetworkClashes", (*suite).TestNetworkClashes},
	{"Connect", (*suite).TestConnect},
	{"ConnectRemade", (*suite).TestConnectRemade},
	{"Pause", (*suite).TestPause},
	{"Ports", (*suite).TestPorts},
}

var hostClusterTests = []test{
	{"Refusals", (*suite).TestRefusals},
}

// suite is the fixture of one contract test. Its Test methods do not call t.Helper, so a failure
// points to the line in the test.
type suite struct {
	p           provider.Provider
	image       v1.Image
	prefix, ref string
	hidesOwners bool
	labels      map[string]string
}

// fresh returns a new suite with its own labels. Objects with those labels are removed when the
// test ends.
func (s *suite) fresh(t *testing.T, name string) *suite {
	t.Helper()
	own := *s
	own.prefix = s.prefix + strings.ToLower(name) + "-"
	own.labels = map[string]string{Label: own.prefix}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		if err := s.p.Remove(ctx, own.selector()); err != nil {
			t.Errorf("cleaning up: %v", err)
		}
	})
	return &own
}

func (s *suite) selector() provider.Selector { return provider.Selector(s.labels) }

// spec returns the spec of a node on the default network.
func (s *suite) spec(name string) provider.NodeSpec {
	return provider.NodeSpec{Name: s.prefix + name, Image: s.ref, Labels: s.labels}
}

func (s *suite) create(t *testing.T, spec provider.NodeSpec) provider.Node {
	t.Helper()
	node, err := s.p.CreateNode(t.Context(), spec)
	s.do(t, err)
	return node
}

func (s *suite) start(t *testing.T, name string) provider.Node {
	t.Helper()
	node := s.create(t, s.spec(name))
	s.do(t, s.p.StartNode(t.Context(), node.ID))
	return node
}

// node looks up a node by its name without the prefix.
func (s *suite) node(t *testing.T, name string) provider.Node {
	t.Helper()
	nodes, err := s.p.Nodes(t.Context(), s.selector())
	s.do(t, err)
	for _, node := range nodes {
		if node.Name == s.prefix+name {
			return node
		}
	}
	t.Fatalf("node %q not found", s.prefix+name)
	return provider.Node{}
}

// output runs a testnode command in a node and returns its stdout.
func (s *suite) output(t *testing.T, id string, args ...string) string {
	t.Helper()
	var stdout bytes.Buffer
	cmd := provider.Command{Args: append([]string{program.Path}, args...), Stdout: &stdout}
	s.do(t, s.p.Exec(t.Context(), id, cmd))
	return stdout.String()
}

// network creates a network on a free subnet.
func (s *suite) network(t *testing.T, name string) (provider.Network, provider.NetworkSpec) {
	t.Helper()
	for third := range byte(200) {
		spec := s.networkSpec(name, third)
		n, err := s.p.CreateNetwork(t.Context(), spec)
		if errors.Is(err, provider.ErrSubnetTaken) {
			continue
		}
		s.do(t, err)
		return n, spec
	}
	t.Fatal("no free subnet")
	return provider.Network{}, provider.NetworkSpec{}
}

func (s *suite) networkSpec(name string, third byte) provider.NetworkSpec {
	return provider.NetworkSpec{
		Name: s.prefix + name, Labels: s.labels,
		Subnets: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 213, third, 0}), 24)},
		Dynamic: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 213, third, 128}), 25)},
	}
}

func wantIs(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Errorf("got error %v, want %q", err, kind)
	}
}

func randomText() string { return strings.ToLower(rand.Text()[:8]) }

func (s *suite) isEngine() bool { return s.p.Abilities().HostCluster == nil }
