package servicelb

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// These two values must match MetalLB's manifests and kluster's kustomization.
	namespace = "metallb-system"
	manager   = "kluster"
	// poolName is the name of the IPAddressPool and L2Advertisement, which are applied last.
	poolName = "kluster"
	// crdTimeout is how long to retry until the API serves MetalLB's CRDs.
	crdTimeout    = 30 * time.Second
	retryInterval = 250 * time.Millisecond
)

// Kubectl implements Cluster by running kubectl.
type Kubectl struct {
	Kubeconfig string
	// Manifests is the directory with MetalLB's kustomization.
	Manifests string
}

var _ Cluster = Kubectl{}

// owned is a kubectl output format that prints an object's name and managed-by label.
const owned = `jsonpath={.metadata.name} {.metadata.labels.app\.kubernetes\.io/managed-by}`

// markers are the objects whose presence shows that MetalLB is installed. The CRD is included
// because a user may have installed MetalLB in another namespace.
var markers = [][]string{{"namespace", namespace}, {"customresourcedefinition", "ipaddresspools.metallb.io"}}

// State reads the managed-by label of MetalLB's namespace and CRD to see who installed it.
// kluster's installation is complete if the L2Advertisement exists, because Apply creates it last.
func (k Kubectl) State(ctx context.Context) (State, error) {
	complete := true
	for _, mark := range markers {
		by, err := k.run(ctx, nil, append([]string{"get", "--ignore-not-found", "-o", owned}, mark...)...)
		if err != nil {
			return Incomplete, err
		}
		switch fields := strings.Fields(by); {
		case len(fields) == 0:
			complete = false
		case len(fields) == 1 || fields[1] != manager:
			return Foreign, nil
		}
	}
	if !complete {
		return Incomplete, nil
	}
	last, err := k.run(ctx, nil, "get", "l2advertisements.metallb.io", poolName, "-n", namespace, "--ignore-not-found", "-o", "name")
	switch {
	case err != nil && strings.Contains(err.Error(), "doesn't have a resource type"):
		return Incomplete, nil
	case err != nil || last == "":
		return Incomplete, err
	}
	return Complete, nil
}

// Apply applies the manifests and then the address pool.
func (k Kubectl) Apply(ctx context.Context, addrs []nodespec.AddrRange) error {
	if _, err := k.run(ctx, nil, "apply", "--server-side", "--field-manager", manager, "--force-conflicts", "-k", k.Manifests); err != nil {
		return err
	}
	if err := k.createSecret(ctx); err != nil {
		return err
	}
	objects := pool(addrs)
	end := time.Now().Add(crdTimeout)
	for {
		_, err := k.run(ctx, objects, "apply", "--server-side", "--field-manager", manager, "--force-conflicts", "-f", "-")
		if err == nil || time.Now().After(end) || !wait.For(ctx, retryInterval) {
			return err
		}
	}
}

// Stop deletes MetalLB's workloads. It keeps the CRDs, because the user may have added objects.
func (k Kubectl) Stop(ctx context.Context) error {
	_, err := k.run(ctx, nil, "delete", "-n", namespace, "--ignore-not-found", "--cascade=foreground", "deployment/controller", "daemonset/speaker")
	if err != nil {
		return err
	}
	// MetalLB may have written a Service's address last. A changed annotation makes the cloud
	// provider write its own again.
	_, err = k.run(ctx, nil, "annotate", "services", "--all", "--all-namespaces", "metallb.io/ip-allocated-from-pool-")
	return err
}

// createSecret creates the speakers' memberlist Secret. MetalLB's controller would also create it,
// but too late: kubelets wait seconds before they retry a missing Secret.
func (k Kubectl) createSecret(ctx context.Context) error {
	secret := encode.JSON(map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": "memberlist", "namespace": namespace},
		"stringData": map[string]any{"secretkey": rand.Text()},
	})
	// Use stdin, because any user on the host can read command-line arguments.
	_, err := k.run(ctx, secret, "create", "-f", "-")
	if err != nil && strings.Contains(err.Error(), "already exists") {
		return nil
	}
	return err
}

// pool returns the IPAddressPool and L2Advertisement for addrs.
func pool(addrs []nodespec.AddrRange) []byte {
	var ranges []string
	for _, r := range addrs {
		ranges = append(ranges, r.String())
	}
	object := func(kind string, spec map[string]any) map[string]any {
		return map[string]any{
			"apiVersion": "metallb.io/v1beta1", "kind": kind, "spec": spec,
			"metadata": map[string]any{"name": poolName, "namespace": namespace},
		}
	}
	return encode.JSON(map[string]any{"apiVersion": "v1", "kind": "List", "items": []any{
		object("IPAddressPool", map[string]any{"addresses": ranges}),
		object("L2Advertisement", map[string]any{"ipAddressPools": []string{poolName}}),
	}})
}

// run runs kubectl and returns its output. It uses a fresh discovery cache, because a stale one
// would lack MetalLB's CRDs.
func (k Kubectl) run(ctx context.Context, stdin []byte, args ...string) (string, error) {
	dir, err := os.MkdirTemp("", "kubectl-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	var out, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "kubectl", append([]string{"--kubeconfig", k.Kubeconfig, "--cache-dir", dir}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(stdin), &out, &stderr
	if err := cmd.Run(); err != nil {
		if text := strings.TrimSpace(stderr.String()); text != "" {
			err = errors.New(text)
		}
		return "", fmt.Errorf("kubectl %s: %w", args[0], err)
	}
	return strings.TrimSpace(out.String()), nil
}
