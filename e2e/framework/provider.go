// Package kluster creates clusters for tests that use sigs.k8s.io/e2e-framework:
//
//	env.Setup(envfuncs.CreateCluster(kluster.NewProvider(), "my-test"))
//
// It runs the kluster binary set with WithPath, or the one that [klustertest.FindBinary] finds. It is
// a separate module so that importing it does not pull in kluster's dependencies.
package kluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/e2e-framework/klient"
	"sigs.k8s.io/e2e-framework/support"

	"github.com/kluster-project/kluster/klustertest/v2"
)

// Cluster is a kluster cluster.
type Cluster struct {
	name, path, version string
	kubeconfig          string // path of a dedicated kubeconfig file
	context             string // current context in that file
	config              *rest.Config
}

var (
	_ support.E2EClusterProviderWithImageLoader = (*Cluster)(nil)
	_ support.E2EClusterProviderWithLifeCycle   = (*Cluster)(nil)
)

// NewProvider returns a provider for a cluster that has not been created yet.
func NewProvider() support.E2EClusterProvider { return &Cluster{} }

// SetDefaults implements support.E2EClusterProvider.
func (c *Cluster) SetDefaults() support.E2EClusterProvider { return c }

// WithName implements support.E2EClusterProvider.
func (c *Cluster) WithName(name string) support.E2EClusterProvider {
	c.name = name
	return c
}

// WithPath sets the path of the kluster binary.
func (c *Cluster) WithPath(path string) support.E2EClusterProvider {
	c.path = path
	return c
}

// WithVersion sets the Kubernetes version.
func (c *Cluster) WithVersion(version string) support.E2EClusterProvider {
	c.version = version
	return c
}

// WithOpts implements support.E2EClusterProvider.
func (c *Cluster) WithOpts(opts ...support.ClusterOpts) support.E2EClusterProvider {
	for _, o := range opts {
		o(c)
	}
	return c
}

// Create creates the cluster, or reuses an existing one with the same name, and returns the path of
// its kubeconfig. args are extra flags for "kluster create".
func (c *Cluster) Create(ctx context.Context, args ...string) (string, error) {
	names, err := c.run(ctx, "get", "clusters", "-o", "name")
	if err != nil {
		return "", err
	}
	if c.kubeconfig, err = newFile(c.name, ""); err != nil {
		return "", err
	}
	if strings.Contains("\n"+names, "\n"+c.name+"\n") {
		text, err := c.run(ctx, "get", "kubeconfig", "--cluster", c.name)
		if err == nil {
			err = os.WriteFile(c.kubeconfig, []byte(text), 0o600)
		}
		if err != nil {
			return "", err
		}
	} else {
		// Use a dedicated kubeconfig so that the user's current context does not change.
		words := append([]string{"create", "--name", c.name, "--kubeconfig", c.kubeconfig}, args...)
		if c.version != "" {
			words = append(words, "--kubernetes-version", c.version)
		}
		if _, err := c.run(ctx, words...); err != nil {
			return "", err
		}
	}
	conf, err := clientcmd.LoadFromFile(c.kubeconfig)
	if err != nil {
		return "", fmt.Errorf("reading the kubeconfig of %s: %w", c.name, err)
	}
	c.context = conf.CurrentContext
	c.config, err = clientcmd.NewDefaultClientConfig(*conf, nil).ClientConfig()
	return c.kubeconfig, err
}

// newFile writes a temporary kubeconfig file that only the current user can read.
func newFile(name, text string) (string, error) {
	f, err := os.CreateTemp("", "kluster-"+name+"-")
	if err != nil {
		return "", fmt.Errorf("saving the kubeconfig of %s: %w", name, err)
	}
	_, err = f.WriteString(text)
	return f.Name(), errors.Join(err, f.Close())
}

// CreateWithConfig is like Create but uses a kluster or kind configuration file.
func (c *Cluster) CreateWithConfig(ctx context.Context, file string) (string, error) {
	if file == "" {
		return c.Create(ctx)
	}
	return c.Create(ctx, "--config", file)
}

// GetKubeconfig implements support.E2EClusterProvider.
func (c *Cluster) GetKubeconfig() string { return c.kubeconfig }

// GenerateKubeconfig writes a new kubeconfig and returns its path. args are extra flags for
// "kluster get kubeconfig", such as --internal.
func (c *Cluster) GenerateKubeconfig(args ...string) (string, error) {
	text, err := c.run(context.Background(), append([]string{"get", "kubeconfig", "--cluster", c.name}, args...)...)
	if err != nil {
		return "", err
	}
	return newFile(c.name, text)
}

// GetKubectlContext implements support.E2EClusterProvider.
func (c *Cluster) GetKubectlContext() string { return c.context }

// ExportLogs implements support.E2EClusterProvider. dest must be a new or empty directory.
func (c *Cluster) ExportLogs(ctx context.Context, dest string) error {
	_, err := c.run(ctx, "export", "logs", dest, "--cluster", c.name)
	return err
}

// Destroy deletes the cluster.
func (c *Cluster) Destroy(ctx context.Context) error {
	_, err := c.run(ctx, "delete", c.name)
	return errors.Join(err, os.RemoveAll(c.kubeconfig))
}

// WaitForControlPlane returns immediately, because Create already waits until the cluster is ready.
func (c *Cluster) WaitForControlPlane(context.Context, klient.Client) error { return nil }

// KubernetesRestConfig implements support.E2EClusterProvider.
func (c *Cluster) KubernetesRestConfig() *rest.Config { return c.config }

// LoadImage loads an image from the container engine into the nodes. args are extra flags for
// "kluster load".
func (c *Cluster) LoadImage(ctx context.Context, image string, args ...string) error {
	_, err := c.run(ctx, append([]string{"load", image, "--cluster", c.name}, args...)...)
	return err
}

// LoadImageArchive is like LoadImage but reads the images from an archive.
func (c *Cluster) LoadImageArchive(ctx context.Context, file string, args ...string) error {
	_, err := c.run(ctx, append([]string{"load", "--archive", file, "--cluster", c.name}, args...)...)
	return err
}

// AddNode adds a node with node.Role (worker by default) and sets node.Name to the name that
// kluster chose.
func (c *Cluster) AddNode(ctx context.Context, node *support.Node, args ...string) error {
	words := append([]string{"node", "add", "--cluster", c.name}, args...)
	if node.Role != "" {
		words = append(words, "--role", node.Role)
	}
	name, err := c.run(ctx, words...)
	if err == nil {
		node.Name, node.Cluster = strings.TrimSpace(name), c.name
	}
	return err
}

// RemoveNode implements support.E2EClusterProviderWithLifeCycle.
func (c *Cluster) RemoveNode(ctx context.Context, node *support.Node, args ...string) error {
	return c.change(ctx, "remove", node, args)
}

// StartNode implements support.E2EClusterProviderWithLifeCycle.
func (c *Cluster) StartNode(ctx context.Context, node *support.Node, args ...string) error {
	return c.change(ctx, "start", node, args)
}

// StopNode implements support.E2EClusterProviderWithLifeCycle.
func (c *Cluster) StopNode(ctx context.Context, node *support.Node, args ...string) error {
	return c.change(ctx, "stop", node, args)
}

func (c *Cluster) change(ctx context.Context, verb string, node *support.Node, args []string) error {
	_, err := c.run(ctx, append([]string{"node", verb, node.Name, "--cluster", c.name}, args...)...)
	return err
}

// ListNode returns the nodes, excluding the load balancer.
func (c *Cluster) ListNode(ctx context.Context, args ...string) ([]support.Node, error) {
	text, err := c.run(ctx, append([]string{"get", "nodes", "--cluster", c.name, "-o", "json"}, args...)...)
	if err != nil {
		return nil, err
	}
	var machines []struct {
		Name, Role, State string
		Addresses         []string
	}
	if err := json.Unmarshal([]byte(text), &machines); err != nil {
		return nil, fmt.Errorf("reading the nodes of %s: %w", c.name, err)
	}
	var nodes []support.Node
	for _, m := range machines {
		if m.Role == "load-balancer" {
			continue
		}
		n := support.Node{Name: m.Name, Role: m.Role, Cluster: c.name, State: m.State}
		if len(m.Addresses) > 0 {
			n.IP = net.ParseIP(m.Addresses[0])
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// run runs kluster and returns its standard output.
func (c *Cluster) run(ctx context.Context, args ...string) (string, error) {
	binary := klustertest.Binary{Path: c.path}
	if c.path == "" {
		var err error
		binary, err = klustertest.FindBinary(ctx)
		if err != nil {
			return "", err
		}
	}
	out, err := binary.Run(ctx, args...)
	return string(out), err
}
