// Package clustertest provides fake clusters for tests, built on a fake provider and client-go's
// fake clients.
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
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Env returns an environment for provider p with a temporary cache directory.
func Env(t *testing.T, p provider.Provider) *cluster.Env {
	t.Helper()
	return cluster.New(p, cluster.Options{Reporter: status.Discard, CacheDir: t.TempDir()})
}

// Config returns the configuration of a cluster with the given number of nodes.
func Config(t *testing.T, name string, nodes int) *clusterconfig.Cluster {
	t.Helper()
	cfg, err := clusterconfig.FromFlags(clusterconfig.Flags{Name: name, Nodes: &nodes, Image: Image},
		clusterconfig.Options{KubernetesVersions: []string{"v1.36.3"}, Runtimes: []string{"containerd"}})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// Applying returns a fake dynamic client that supports server-side apply. APIServices become
// Available immediately, except for the one with the given name.
func Applying(t *testing.T, broken string) *dynamicfake.FakeDynamicClient {
	t.Helper()
	kinds := map[schema.GroupVersionResource]string{apicall.ConfigMaps: "ConfigMapList", apicall.Pods: "PodList"}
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

// Image is the reference of the node image in the fake provider.
const Image = nodespec.ImageRepository + ":test"

// Booted is the path of the boot marker file within an image layer.
var Booted = strings.TrimPrefix(nodespec.BootedFile, "/")

// Engine returns a fake provider that has a node image. Its nodes boot, but every command run in
// them fails.
func Engine(t *testing.T) *providertest.Provider {
	t.Helper()
	return EngineWith(t, Booted)
}

// EngineWith is like Engine, but the node image contains the given file instead of the file that
// marks a node as booted.
func EngineWith(t *testing.T, file string) *providertest.Provider {
	t.Helper()
	p := providertest.New()
	p.Handle = func(context.Context, provider.Node, provider.Command) int { return 1 }
	Hold(t, p, Image, file, Manifest("v1.36.3"))
	return p
}

// Manifest returns the manifest of a node image that has everything needed to create a cluster.
func Manifest(kubernetes string) nodespec.Manifest {
	return nodespec.Manifest{Kubernetes: kubernetes, Runtimes: []string{"containerd"}, Images: []nodespec.ImageRecord{
		{Ref: "registry.k8s.io/pause:3.10.2"},
		{Ref: "example.com/agnhost:1"},
		{Ref: "example.com/busybox:1"},
		{Ref: "docker.io/rancher/local-path-provisioner:v0.0.30"},
	}}
}

// HoldAlso adds a component to the manifest of the fake provider's node image.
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
	Hold(t, l.Fake, Image, Booted, m)
}

// Hold loads a node image that contains one empty file into the fake provider.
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

// Leftovers lists the remaining nodes, volumes and networks of a cluster.
func Leftovers(t *testing.T, p provider.Provider, cluster string) []string {
	t.Helper()
	left, err := p.Leftovers(t.Context(), provider.Selector{nodespec.LabelCluster: cluster})
	if err != nil {
		t.Fatal(err)
	}
	return left
}

// Creators returns two process identities: this process, and one that has exited.
func Creators(t *testing.T) (self, dead clusterlock.Creator) {
	t.Helper()
	self, err := clusterlock.ThisProcess()
	if err != nil {
		t.Fatal(err)
	}
	dead = self
	dead.Started = "0"
	return self, dead
}

// Running creates and starts a control plane, a worker and a load balancer for a cluster.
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

// Archive is a fake image archive with a single file.
type Archive string

// Digest implements nodeimages.Archive.
func (a Archive) Digest() string { return string(a) }

// WriteTo implements nodeimages.Archive.
func (a Archive) WriteTo(w io.Writer) (int64, error) {
	stream, err := cluster.TarOf([]nodespec.File{{Path: "/index.json", Mode: 0o644, Data: []byte(a)}}, time.Unix(0, 0))
	if err != nil {
		return 0, err
	}
	return io.Copy(w, stream)
}

// AddRegistry adds a running registry container to cluster "c".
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

// Connected returns a fake provider with a running cluster "c" and its network. The node image
// contains the given file.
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

// RefusedBy checks that err reports a locked cluster, contains the given words and has a hint.
func RefusedBy(t *testing.T, err error, words string) {
	t.Helper()
	if failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 ||
		!strings.Contains(err.Error(), words) || !strings.Contains(err.Error(), "nothing was changed") {
		t.Errorf("code %d, err = %v, hints %q, want %q", failure.Code(err), err, failure.Hints(err), words)
	}
}

// InBubble is like t.Run, but runs the subtest with a fake clock.
func InBubble(t *testing.T, name string, f func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// Open opens the cluster "c".
func Open(t *testing.T, env *cluster.Env) *cluster.Cluster {
	t.Helper()
	c, err := cluster.Open(t.Context(), env, "c")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Connect opens the cluster "c" with its clients.
func Connect(t *testing.T, env *cluster.Env) *cluster.Cluster {
	t.Helper()
	c := Open(t, env)
	if err := c.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}
