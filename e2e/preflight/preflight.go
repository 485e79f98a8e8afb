// Package preflight checks a cluster before an e2e test run. It takes seconds and catches problems
// that would otherwise waste the whole run. It does not modify the cluster.
//
// This package is not an API: it changes without notice.
package preflight

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// requestTimeout is the timeout for each API request and each node inspection.
const requestTimeout = 10 * time.Second

// Target describes the cluster to check and what the test run needs from it.
type Target struct {
	// Name is the cluster name shown in the report.
	Name   string
	Config *rest.Config
	Suite  plan.Suite
	// Images lists the image references that every node must have.
	Images []string
	// Folders lists the node directories that need free disk space.
	Folders []string
	// Exec runs a command in a node and waits for it. It is nil if the nodes are not accessible, as
	// in clusters that kluster did not create.
	Exec func(ctx context.Context, node string, argv []string, stdout io.Writer) error
}

// Level is the severity of a problem.
type Level string

// Severity levels. Error means that the run would fail or not start. Warning means that some specs
// may fail.
const (
	Error   Level = "error"
	Warning Level = "warning"
)

// Problem is a preflight finding, with its cause and a suggested next step.
type Problem struct {
	Level Level
	What  string
	// Cause explains why the problem occurred. It may be empty.
	Cause string
	Next  string
}

func (p Problem) String() string {
	if p.Cause == "" {
		return p.What
	}
	return p.What + ": " + p.Cause
}

// Err combines the Error-level problems into one error, with their next steps as hints. It returns
// nil if there are none.
func Err(problems []Problem) error {
	var texts []string
	var hints []failure.Option
	for _, p := range problems {
		if p.Level == Error {
			texts = append(texts, p.String())
			hints = append(hints, failure.Hint("%s", p.Next))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return failure.New(strings.Join(texts, "; "), append(hints, failure.Exit(failure.CodeHost))...)
}

// Check inspects a cluster and returns its description for the report. It also returns the problems
// that it found, errors before warnings. It fails only if ctx is done or t.Config is invalid.
func Check(ctx context.Context, t Target) (report.Cluster, []Problem, error) {
	cfg := rest.CopyConfig(t.Config)
	cfg.QPS = -1
	cfg.Timeout = requestTimeout
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return report.Cluster{}, nil, fmt.Errorf("creating Kubernetes client: %w", err)
	}
	return (&checker{Target: t, client: client}).run(ctx)
}

// Describe returns a cluster's description for the report, without checking the cluster.
func Describe(ctx context.Context, name string, client kubernetes.Interface) (report.Cluster, error) {
	e := &checker{Target: Target{Name: name}, client: client}
	problems := e.connect(ctx)
	return e.cluster(), Err(problems)
}

type checker struct {
	Target
	client kubernetes.Interface

	server    string        // the API server's version
	nodes     []corev1.Node // excludes simulated nodes
	simulated int
	failed    bool // a check has already failed, so do not wait for pods
}

func (e *checker) run(ctx context.Context) (report.Cluster, []Problem, error) {
	problems := e.connect(ctx)
	if len(problems) == 0 {
		problems = e.all(ctx)
	}
	if err := context.Cause(ctx); err != nil {
		return report.Cluster{}, nil, err
	}
	slices.SortStableFunc(problems, func(a, b Problem) int { return strings.Compare(string(a.Level), string(b.Level)) })
	return e.cluster(), problems, nil
}

// connect fetches the server version and the nodes, which the other checks need.
func (e *checker) connect(ctx context.Context) []Problem {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, fmt.Errorf("no response within %s", requestTimeout))
	defer cancel()
	var err error
	if e.server, err = Version(ctx, e.client); err != nil {
		return []Problem{unreachable(ctx, err)}
	}
	nodes, err := e.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return []Problem{unreachable(ctx, err)}
	}
	e.nodes = slices.DeleteFunc(nodes.Items, isSimulated)
	e.simulated = len(nodes.Items) - len(e.nodes)
	return nil
}

// Version returns the API server's version. Unlike discovery's ServerVersion, it takes a context.
func Version(ctx context.Context, client kubernetes.Interface) (string, error) {
	request := client.Discovery().RESTClient().Get().AbsPath("/version")
	data, err := request.Do(ctx).Raw()
	if err != nil {
		return "", err
	}
	var info version.Info
	if err := json.Unmarshal(data, &info); err != nil || info.GitVersion == "" {
		at := request.URL()
		at.RawQuery = "" // drop the timeout parameter
		return "", fmt.Errorf("%s did not return a Kubernetes version: %.80q", at, data)
	}
	return info.GitVersion, nil
}

// checks lists, in reporting order, the checks that run once the API server responds. The
// systemPods check is not listed: it runs last because it may have to wait.
var checks = []func(e *checker, ctx context.Context) []Problem{
	(*checker).permissions,
	(*checker).simulatedNodes,
	(*checker).ready,
	(*checker).schedulable,
	(*checker).taints,
	(*checker).kubelets,
	(*checker).inNodes,
	(*checker).listedImages,
	(*checker).leftovers,
}

// all runs the checks concurrently, then checks the system pods.
func (e *checker) all(ctx context.Context) []Problem {
	found := make([][]Problem, len(checks))
	var group sync.WaitGroup
	for i, check := range checks {
		group.Go(func() { found[i] = check(e, ctx) })
	}
	group.Wait()
	problems := slices.Concat(found...)
	e.failed = Err(problems) != nil
	return append(problems, e.systemPods(ctx)...)
}

// upstream reports whether the suite runs upstream specs. Such suites need stricter checks, because
// the Kubernetes e2e framework blocks for up to 30 minutes on unready nodes and pods.
func (e *checker) upstream() bool { return e.Suite.Program != plan.Package }

// cluster returns the cluster's description for the report.
func (e *checker) cluster() report.Cluster {
	c := report.Cluster{Name: e.Name, Kubernetes: e.server}
	for _, n := range e.nodes {
		info := n.Status.NodeInfo
		c.Nodes = append(c.Nodes, report.Node{
			Name: n.Name, Role: role(n), Runtime: info.ContainerRuntimeVersion,
			Kubelet: info.KubeletVersion, Kernel: info.KernelVersion, OS: info.OSImage,
		})
	}
	return c
}

func role(n corev1.Node) string {
	if _, ok := n.Labels["node-role.kubernetes.io/control-plane"]; ok {
		return "control-plane"
	}
	return "worker"
}

// checkFailed returns a warning for a check that could not be completed.
func checkFailed(what string, err error) []Problem {
	if errors.Is(err, context.Canceled) {
		return nil // the whole preflight was canceled
	}
	return []Problem{{Warning, what + " could not be checked", oneLine(err), "try again; if the problem persists, the API server or the nodes are overloaded"}}
}

func oneLine(err error) string { return encode.OneLine(err.Error()) }
