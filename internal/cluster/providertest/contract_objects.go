package providertest

import (
	"archive/tar"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/provider"
)

func (s *suite) TestHost(t *testing.T) {
	host, err := s.p.Host(t.Context())
	s.do(t, err)
	for name, missing := range map[string]bool{
		"Engine":        host.Engine == "",
		"APIVersion":    host.APIVersion == "",
		"Endpoint":      host.Endpoint == "",
		"Local":         s.isEngine() && !host.Local,
		"Kernel":        host.Kernel == "",
		"Arch":          host.Arch != "amd64" && host.Arch != "arm64",
		"CPUs":          host.CPUs < 1,
		"Memory":        host.Memory < 1<<20,
		"CgroupVersion": s.isEngine() && host.CgroupVersion != 1 && host.CgroupVersion != 2,
		"StorageDriver": s.isEngine() && host.StorageDriver == "",
		"DataRoot":      s.isEngine() && host.DataRoot == "",
	} {
		if missing {
			t.Errorf("%s is missing or invalid in %+v", name, host)
		}
	}
}

func (s *suite) TestImages(t *testing.T) {
	ref := s.prefix + "other:2"
	layer, err := Layer(File{tar.Header{Name: "data/extra", Mode: 0o600, Typeflag: tar.TypeReg}, []byte(s.prefix)})
	s.do(t, err)
	img, err := mutate.AppendLayers(s.image, layer)
	s.do(t, err)
	_, err = s.p.Image(t.Context(), ref)
	wantIs(t, err, provider.ErrNotFound)

	var done, total int64
	s.do(t, s.p.Abilities().Images.LoadImage(t.Context(), ref, img, func(d, all int64) { done, total = d, all }))
	if done != total || total == 0 {
		t.Errorf("progress ended at %d of %d bytes", done, total)
	}
	held, err := s.p.Image(t.Context(), ref)
	s.do(t, err)
	config, err := img.ConfigFile()
	s.do(t, err)
	if diff := cmp.Diff(config.Config.Labels, held.Labels, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("labels (-want +got):\n%s", diff)
	}
	if !slices.Contains(held.Refs, ref) {
		t.Errorf("references are %q, want %q among them", held.Refs, ref)
	}
	for name, value := range config.Config.Labels {
		testImageSelectors(t, s, ref, name, value)
	}
	other := ref + "-too"
	wantIs(t, s.p.Abilities().Images.TagImage(t.Context(), ref, other), nil)
	if again, err := s.p.Image(t.Context(), other); err != nil || again.ID != held.ID {
		t.Errorf("Image with the new tag = %+v, %v; want the same image", again, err)
	}
	wantIs(t, s.p.Abilities().Images.RemoveImage(t.Context(), other), nil)
	wantIs(t, s.p.Abilities().Images.TagImage(t.Context(), ref+"-none", other), provider.ErrNotFound)
	for range 2 { // removing twice is not an error
		wantIs(t, s.p.Abilities().Images.RemoveImage(t.Context(), ref), nil)
	}
	_, err = s.p.Image(t.Context(), ref)
	wantIs(t, err, provider.ErrNotFound)
}

func testImageSelectors(t *testing.T, s *suite, ref, name, value string) {
	t.Helper()
	for _, test := range []struct {
		sel  provider.Selector
		want bool
	}{
		{provider.Selector{name: value}, true},
		{provider.Selector{name: ""}, true},
		{provider.Selector{name: value + "x"}, false},
		{provider.Selector{name: value, name + "x": ""}, false},
	} {
		images, err := s.p.Abilities().Images.Images(t.Context(), test.sel)
		s.do(t, err)
		got := slices.ContainsFunc(images, func(i provider.Image) bool { return slices.Contains(i.Refs, ref) })
		if got != test.want {
			t.Errorf("selector %v finds the image: %t, want %t", test.sel, got, test.want)
		}
	}
}

func (s *suite) TestNetworks(t *testing.T) {
	made, spec := s.network(t, "net")
	want := provider.Network{ID: made.ID, Name: spec.Name, Labels: spec.Labels, Subnets: spec.Subnets}
	if diff := cmp.Diff(want, made, cmpopts.IgnoreFields(provider.Network{}, "Gateways"), compareAddrs); diff != "" {
		t.Errorf("network (-want +got):\n%s", diff)
	}
	if s.isEngine() && (len(made.Gateways) != 1 || !spec.Dynamic[0].Contains(made.Gateways[0])) {
		t.Errorf("gateways are %v, want one in %v", made.Gateways, spec.Dynamic)
	}
	for _, sel := range []provider.Selector{nil, s.selector(), {Label: ""}} {
		list, err := s.p.Networks(t.Context(), sel)
		s.do(t, err)
		if !slices.ContainsFunc(list, func(n provider.Network) bool { return n.ID == made.ID }) {
			t.Errorf("selector %v does not find the network", sel)
		}
	}
}

func (s *suite) TestNetworkClashes(t *testing.T) {
	_, spec := s.network(t, "net")
	other := spec
	other.Name += "-other"
	_, err := s.p.CreateNetwork(t.Context(), other)
	wantIs(t, err, provider.ErrSubnetTaken)

	_, second := s.network(t, "second")
	other = spec
	other.Name = second.Name
	_, err = s.p.CreateNetwork(t.Context(), other)
	if err == nil {
		t.Fatal("created two networks with the same name")
	}
}

// TestConnect connects a node to a second network, and disconnects it after that network is
// deleted.
func (s *suite) TestConnect(t *testing.T) {
	first, _ := s.network(t, "first")
	other := s.fresh(t, "Connect-other")
	second, _ := other.network(t, "second")
	spec := s.spec("a")
	spec.Network = first.Name
	id := s.create(t, spec).ID
	wantIs(t, s.p.Abilities().Connector.Connect(t.Context(), id, s.prefix+"missing", nil), provider.ErrNotFound)
	wantIs(t, s.p.Abilities().Connector.Connect(t.Context(), s.prefix+"missing", second.Name, nil), provider.ErrNotFound)
	for range 2 { // connecting twice is not an error
		s.do(t, s.p.Abilities().Connector.Connect(t.Context(), id, second.Name, []string{"a.example"}))
	}
	want := []string{first.Name, second.Name}
	slices.Sort(want)
	if got := s.node(t, "a").Networks; !slices.Equal(got, want) {
		t.Errorf("networks are %q, want %q", got, want)
	}
	s.do(t, s.p.Remove(t.Context(), other.selector()))
	for range 2 { // Remove may have disconnected it already
		s.do(t, s.p.Abilities().Connector.Disconnect(t.Context(), id, second.Name))
	}
	s.do(t, s.p.StartNode(t.Context(), id))
	if got := s.node(t, "a").Networks; !slices.Equal(got, []string{first.Name}) {
		t.Errorf("networks are %q, want only %q", got, first.Name)
	}
}

// TestConnectRemade connects a stopped node to a network that was deleted and recreated with the
// same name.
func (s *suite) TestConnectRemade(t *testing.T) {
	other := s.fresh(t, "ConnectRemade-other")
	id := s.create(t, s.spec("a")).ID
	before, _ := other.network(t, "net")
	s.do(t, s.p.Abilities().Connector.Connect(t.Context(), id, before.Name, nil))
	s.do(t, s.p.StartNode(t.Context(), id))
	if got := s.node(t, "a").NetworkIDs[before.Name]; got != before.ID {
		t.Errorf("node is on network %q, want %q", got, before.ID)
	}
	s.do(t, s.p.Abilities().Stopper.StopNode(t.Context(), id, 0))
	s.do(t, s.p.Remove(t.Context(), other.selector()))
	now, _ := other.network(t, "net")
	if got := s.node(t, "a").NetworkIDs[before.Name]; got == now.ID {
		t.Errorf("node is on the new network %q before Connect", got)
	}
	s.do(t, s.p.Abilities().Connector.Connect(t.Context(), id, now.Name, nil))
	s.do(t, s.p.StartNode(t.Context(), id))
	if got := s.node(t, "a").NetworkIDs[now.Name]; got != now.ID {
		t.Errorf("node is on network %q, want %q", got, now.ID)
	}
}

// compareAddrs lets cmp compare netip values.
var compareAddrs = cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})
