package scenario

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Real is the implementation of the Cluster interface that operates on an actual cluster.
type Real struct {
	env    *cluster.Env
	name   string
	client kubernetes.Interface
	file   func() (string, error)
}

var _ Cluster = (*Real)(nil)

// Open connects to a cluster. Call it before injecting faults, which can make the kubeconfig
// unreadable. A copy of the kubeconfig is written to dir for the scenario's commands.
func Open(ctx context.Context, env *cluster.Env, name, dir string) (*Real, error) {
	conf, err := cluster.Kubeconfig(ctx, env, name, false)
	if err != nil {
		return nil, err
	}
	client, _, err := env.Clients(conf)
	if err != nil {
		return nil, err
	}
	r := &Real{env: env, name: name, client: client}
	r.file = sync.OnceValues(func() (string, error) {
		file := filepath.Join(dir, "kubeconfig")
		return file, os.WriteFile(file, conf, 0o600)
	})
	return r, nil
}

// Name implements Cluster.
func (r *Real) Name() string { return r.name }

// Machines implements Cluster.
func (r *Real) Machines(ctx context.Context) ([]Machine, error) {
	nodes, err := cluster.Nodes(ctx, r.env, r.name)
	if err != nil {
		return nil, err
	}
	var all []Machine
	for _, n := range nodes {
		all = append(all, Machine{Name: n.Name, Role: nodespec.Role(n.Role), Running: n.State == string(provider.StateRunning)})
	}
	return all, nil
}

// etcdMetrics is the command that fetches etcd's metrics on a control plane node. The metrics show
// whether that etcd member is the leader.
var etcdMetrics = []string{"curl", "--silent", "--max-time", "3", "http://127.0.0.1:2381/metrics"}

const leaderMetric = "\netcd_server_is_leader 1\n"

// Leader implements Cluster.
func (r *Real) Leader(ctx context.Context) (string, error) {
	machines, err := r.Machines(ctx)
	if err != nil {
		return "", err
	}
	var errs []error
	for _, m := range machines {
		if m.Role != nodespec.RoleControlPlane || !m.Running {
			continue
		}
		out, err := r.inNode(ctx, m.Name, etcdMetrics)
		if err == nil && strings.Contains(out, leaderMetric) {
			return m.Name, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(append([]error{errors.New("no etcd member reports being the leader")}, errs...)...)
}

func (r *Real) inNode(ctx context.Context, node string, args []string) (string, error) {
	var out bytes.Buffer
	err := cluster.Exec(ctx, r.env, r.name, node, provider.Command{Args: args, Stdout: &out})
	return out.String(), err
}

// Fault implements Cluster.
func (r *Real) Fault(ctx context.Context, spec faultspec.Spec) (*faultspec.Active, error) {
	return fault.Inject(ctx, r.env, r.name, spec)
}

// Faults implements Cluster.
func (r *Real) Faults(ctx context.Context) ([]faultspec.Active, error) {
	return fault.List(ctx, r.env, r.name)
}

// Clear implements Cluster.
func (r *Real) Clear(ctx context.Context, ids []string) error {
	// Undo the known faults even if some nodes do not respond.
	have, err := r.Faults(ctx)
	errs := []error{err}
	for _, f := range have {
		if !slices.Contains(ids, f.ID) {
			continue
		}
		_, err := fault.Clear(ctx, r.env, r.name, f.ID)
		if _, gone := errors.AsType[*cluster.NotFoundError](err); !gone {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// Unready implements Cluster.
func (r *Real) Unready(ctx context.Context) (map[string]string, error) {
	machines, err := r.Machines(ctx)
	if err != nil {
		return nil, err
	}
	list, err := r.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return nil, fmt.Errorf("listing nodes: %w", err)
	}
	unready := map[string]string{}
	for _, m := range machines {
		unready[m.Name] = "not registered"
	}
	for _, n := range list.Items {
		delete(unready, n.Name)
		if !readiness.NodeSaysReady(&n) {
			unready[n.Name] = readiness.NodeCondition(&n).Message
		}
	}
	return unready, nil
}

// localServer is the URL of the API server on the local node.
var localServer = "https://127.0.0.1:" + strconv.Itoa(nodespec.APIServerPort)

// Answers implements Cluster.
func (r *Real) Answers(ctx context.Context, by Machine) error {
	if by.Role == nodespec.RoleLoadBalancer {
		_, err := r.client.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
		return err
	}
	if err := hasAPI(by); err != nil {
		return err
	}
	_, err := r.inNode(ctx, by.Name, []string{"curl", "--silent", "--show-error", "--fail", "--insecure", "--max-time", "3", localServer + "/readyz"})
	return err
}

func hasAPI(m Machine) error {
	if m.Role != nodespec.RoleControlPlane {
		return fmt.Errorf("%s (role %s) does not run an API server", m.Name, m.Role)
	}
	if !m.Running {
		return fmt.Errorf("%s is not running", m.Name)
	}
	return nil
}

// The annotation and namespace used to test whether the API server accepts writes.
const (
	writeAnnotation = "kluster.dev/scenario"
	writeNamespace  = "default"
)

// Write implements Cluster.
func (r *Real) Write(ctx context.Context, by Machine) error {
	value := strconv.FormatInt(time.Now().UnixNano(), 10)
	if by.Role == nodespec.RoleLoadBalancer {
		return r.annotate(ctx, strconv.Quote(value))
	}
	if err := hasAPI(by); err != nil {
		return err
	}
	_, err := r.inNode(ctx, by.Name, []string{
		"kubectl", "--kubeconfig", nodespec.AdminConf, "--server", localServer, "--request-timeout=4s",
		"annotate", "--overwrite", "namespace", writeNamespace, writeAnnotation + "=" + value,
	})
	return err
}

func (r *Real) annotate(ctx context.Context, value string) error {
	patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%s}}}`, writeAnnotation, value)
	_, err := r.client.CoreV1().Namespaces().Patch(ctx, writeNamespace, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return err
}

// CleanUp implements Cluster.
func (r *Real) CleanUp(ctx context.Context) error {
	if err := r.annotate(ctx, "null"); err != nil {
		return fmt.Errorf("removing annotation %s from namespace %s: %w", writeAnnotation, writeNamespace, err)
	}
	return nil
}

// PodsReady implements Cluster.
func (r *Real) PodsReady(ctx context.Context, pods Pods) error {
	list, err := r.client.CoreV1().Pods(pods.Namespace).List(ctx, metav1.ListOptions{LabelSelector: pods.Selector})
	if err != nil {
		return fmt.Errorf("listing pods: %w", err)
	}
	if len(list.Items) == 0 {
		return errors.New("no matching pods found")
	}
	var errs []error
	for _, p := range list.Items {
		if !readiness.PodReady(&p) {
			errs = append(errs, fmt.Errorf("pod %s on %s is not Ready (%s)", p.Name, p.Spec.NodeName, p.Status.Phase))
		}
	}
	return errors.Join(errs...)
}

// maxOutput is the number of bytes kept from the end of a command's output.
const maxOutput = 2 << 10

// Command implements Cluster.
func (r *Real) Command(ctx context.Context, args []string) (int, string, error) {
	file, err := r.file()
	if err != nil {
		return 0, "", fmt.Errorf("writing a kubeconfig for %s: %w", args[0], err)
	}
	out := collect.End{Most: maxOutput}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = r.env.CommandEnv(r.name, file)
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.WaitDelay = time.Second
	err = cmd.Run()
	output := string(collect.Cut(out.Bytes(), maxOutput, collect.Tail))
	if ended, ok := errors.AsType[*exec.ExitError](err); ok && ended.Exited() {
		return ended.ExitCode(), output, nil
	}
	if err != nil {
		return 0, output, fmt.Errorf("running %s: %w", args[0], err)
	}
	return 0, output, nil
}
