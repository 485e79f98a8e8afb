// Package clustertest has clusters for tests: machines of a fake engine and an API server of client-go's.
package clustertest

import (
	"archive/tar"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/providertest"
)

// Manager works on the clusters of p, with a cache of its own.
func Manager(t *testing.T, p provider.Provider) *cluster.Manager {
	t.Helper()
	return cluster.New(p, cluster.Options{Reporter: status.Discard, CacheDir: t.TempDir()})
}

// Config is that of a cluster of some nodes.
func Config(t *testing.T, name string, nodes int) *config.Cluster {
	t.Helper()
	cfg, err := config.FromFlags(config.Flags{Name: name, Nodes: &nodes, Image: Image},
		config.Options{KubernetesVersions: []string{"v1.36.3"}, Runtimes: []string{"containerd"}})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// Applying is an API whose objects work as soon as they are applied, but for those that
// broken names.
func Applying(t *testing.T, broken string) *dynamicfake.FakeDynamicClient {
	t.Helper()
	kinds := map[schema.GroupVersionResource]string{cluster.ConfigMaps: "ConfigMapList", cluster.Pods: "PodList"}
	client := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), kinds)
	client.PrependReactor("patch", "*", func(a ktesting.Action) (bool, runtime.Object, error) {
		patch := a.(ktesting.PatchAction)
		o := &unstructured.Unstructured{}
		if err := json.Unmarshal(patch.GetPatch(), &o.Object); err != nil {
			return true, nil, err
		}
		if o.GetKind() == "APIService" && o.GetName() != broken {
			o.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Available", "status": "True"}}}
		}
		err := client.Tracker().Create(patch.GetResource(), o, o.GetNamespace())
		if apierrors.IsAlreadyExists(err) {
			err = client.Tracker().Update(patch.GetResource(), o, o.GetNamespace())
		}
		return true, o, err
	})
	return client
}

// Image is the node image that the engine holds.
const Image = nodespec.ImageRepository + ":test"

// Booted is the file of a node that has booted, as images have it.
var Booted = strings.TrimPrefix(nodespec.BootedFile, "/")

// Engine is a fake one that holds a node image, and whose nodes boot but in
// which every command fails.
func Engine(t *testing.T) *providertest.Provider {
	t.Helper()
	return EngineWith(t, Booted)
}

// EngineWith is engine with an image that holds file.
func EngineWith(t *testing.T, file string) *providertest.Provider {
	t.Helper()
	p := providertest.New()
	p.Handle = func(context.Context, provider.Node, provider.Command) int { return 1 }
	Hold(t, p, Image, file, nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}, Images: []nodespec.ImageRecord{
		{Ref: "registry.k8s.io/pause:3.10.2"},
		{Ref: "example.com/agnhost:1"},
		{Ref: "example.com/busybox:1"},
		{Ref: "docker.io/rancher/local-path-provisioner:v0.0.30"},
	}})
	return p
}

// HoldAlso puts a component into the lab's node image.
func (l *Lab) HoldAlso(t *testing.T, component string) {
	t.Helper()
	img, err := l.Image(t.Context(), Image)
	if err != nil {
		t.Fatal(err)
	}
	var m nodespec.Manifest
	if err := json.Unmarshal([]byte(img.Labels[nodespec.LabelManifest]), &m); err != nil {
		t.Fatal(err)
	}
	m.Components = append(m.Components, nodespec.ComponentRecord{Name: component})
	Hold(t, l.Provider, Image, Booted, m)
}

// Hold puts a node image with an empty file into the engine.
func Hold(t *testing.T, p *providertest.Provider, ref, file string, m nodespec.Manifest) {
	t.Helper()
	manifest, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	img, err := providertest.Image([]byte("node"), map[string]string{
		nodespec.LabelManifest: string(manifest), nodespec.LabelProtocol: fmt.Sprint(nodespec.Protocol),
	})
	if err != nil {
		t.Fatal(err)
	}
	// In the image, so that every node looks booted.
	layer, err := providertest.Layer(providertest.File{Header: tar.Header{
		Name: file, Mode: 0o644, Typeflag: tar.TypeReg,
	}})
	if err != nil {
		t.Fatal(err)
	}
	if img, err = mutate.AppendLayers(img, layer); err != nil {
		t.Fatal(err)
	}
	if err := p.LoadImage(t.Context(), ref, img, nil); err != nil {
		t.Fatal(err)
	}
}

// Leftovers are what an engine has of a cluster.
func Leftovers(t *testing.T, p provider.Provider, cluster string) []string {
	t.Helper()
	left, err := p.Leftovers(t.Context(), provider.Selector{nodespec.LabelCluster: cluster})
	if err != nil {
		t.Fatal(err)
	}
	return left
}

// Creators are this process and one that has exited.
func Creators(t *testing.T) (self, dead cluster.Creator) {
	t.Helper()
	self, err := cluster.ThisProcess()
	if err != nil {
		t.Fatal(err)
	}
	dead = self
	dead.Started = "0"
	return self, dead
}

// Running puts the machines of a cluster, with two nodes, into the engine.
func Running(t *testing.T, p *providertest.Provider, clusterName string) {
	t.Helper()
	label, err := cluster.Facts{Runtime: "containerd"}.Label()
	if err != nil {
		t.Fatal(err)
	}
	for name, role := range map[string]nodespec.Role{
		clusterName + "-control-plane-1":         nodespec.RoleControlPlane,
		clusterName + "-worker-1":                nodespec.RoleWorker,
		naming.Kluster.LoadBalancer(clusterName): nodespec.RoleLoadBalancer,
	} {
		n, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: Image, Labels: map[string]string{
			nodespec.LabelCluster: clusterName, nodespec.LabelRole: string(role), nodespec.LabelSpec: label,
		}})
		if err == nil {
			err = p.StartNode(t.Context(), n.ID)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Archive is an archive of one file.
type Archive string

// Digest implements images.Archive.
func (a Archive) Digest() string { return string(a) }

// WriteTo implements images.Archive.
func (a Archive) WriteTo(w io.Writer) (int64, error) {
	stream, err := cluster.TarOf([]nodespec.File{{Path: "/index.json", Mode: 0o644, Data: []byte(a)}}, time.Unix(0, 0))
	if err != nil {
		return 0, err
	}
	return io.Copy(w, stream)
}

// AddRegistry gives cluster "c" a machine that is its registry.
func AddRegistry(t *testing.T, p provider.Provider) {
	t.Helper()
	node, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: "c-registry", Image: Image, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleRegistry),
	}})
	if err == nil {
		err = p.StartNode(t.Context(), node.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Connected is a running cluster "c" with its network, of an image that holds file.
func Connected(t *testing.T, file string) *providertest.Provider {
	t.Helper()
	p := EngineWith(t, file)
	p.Handle = func(context.Context, provider.Node, provider.Command) int { return 0 }
	net := provider.NetworkSpec{
		Name: "c", Labels: map[string]string{nodespec.LabelCluster: "c"}, Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")},
	}
	if _, err := p.CreateNetwork(t.Context(), net); err != nil {
		t.Fatal(err)
	}
	Running(t, p, "c")
	return p
}
