package ready

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const (
	// surveyTime lets a survey outlast a pod that has just become Ready, or a lost packet.
	surveyTime = 5 * time.Second
	// SettleTime limits a wait that cannot change a command's status. It covers a Lease that has to expire.
	SettleTime = 30 * time.Second
)

// Conditions returns all conditions of a ready cluster, for the given nodes. The leaders must have renewed
// their Leases after since, which is on the host's clock.
func Conditions(c *cluster.Cluster, nodes []cluster.Node, since time.Time) []Condition {
	conditions := append(ControlPlane(c, nodes, since), API(c), Services(c))
	for _, n := range nodes {
		conditions = append(conditions, Node(c, n, Expectation{}), logAccess(c, n), dns(c, n))
	}
	return conditions
}

// ControlPlane returns the conditions for the kubelets and the leaders. A new cluster proves the others with a pod.
func ControlPlane(c *cluster.Cluster, nodes []cluster.Node, since time.Time) []Condition {
	conditions := leaders(c, since)
	for _, n := range nodes {
		conditions = append(conditions, kubelet(c, n))
	}
	return conditions
}

// API is met if the API responds through the load balancer.
func API(c *cluster.Cluster) Condition {
	return Condition{Kind: KindAPI, Check: func(ctx context.Context) error {
		if _, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
			return fmt.Errorf("the API is not responding: %w", err)
		}
		return nil
	}}
}

// APIServer is met if the API server of a control plane node is ready. It uses only its local etcd member,
// so that member then has a quorum.
func APIServer(n cluster.Node) Condition {
	return Condition{Kind: KindAPI, Subject: n.Name, Check: func(ctx context.Context) error {
		err := n.Run(ctx, "kubectl", "--kubeconfig", cluster.AdminConf, "--server", "https://127.0.0.1:6443", "get", "--raw", "/readyz")
		if err != nil {
			return fmt.Errorf("the API server of %s is not ready: %w", n.Name, err)
		}
		return nil
	}}
}

// Services is met if requests reach the ready pods of each Service.
func Services(c *cluster.Cluster) Condition {
	check := traffic.NewCheck(c)
	return Condition{Kind: KindServices, Limit: SettleTime, Check: check}
}

// Admission is met unless the API would refuse kube-proxy's pod for a new node, as a webhook or a quota may.
func Admission(c *cluster.Cluster) Condition {
	return Condition{Kind: KindAdmission, Check: func(ctx context.Context) error {
		set, err := c.Client.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, "kube-proxy", metav1.GetOptions{})
		if err != nil {
			return apicall.Ignore(err, apierrors.IsNotFound)
		}

		pod := &corev1.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec}
		pod.GenerateName = set.Name + "-"
		_, err = c.Client.CoreV1().Pods(set.Namespace).Create(ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil {
			return fmt.Errorf("the API refuses new kube-proxy pods: %w", err)
		}
		return nil
	}}
}

// Survey returns the conditions that are not met before a change. If all conditions of a kind fail, it returns
// them as one problem of the whole cluster, which then also covers the nodes that start later.
func Survey(ctx context.Context, conditions ...Condition) Problems {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	problems := Wait(ctx, status.Discard, conditions...)

	if problems.Has(KindAPI, "") { // nothing is known of the others
		return xslices.Filter(problems, func(p Problem) bool { return p.Kind == KindAPI })
	}
	surveyed := slices.Clone(problems)
	for i, p := range problems {
		isMet := func(c Condition) bool { return c.Kind == p.Kind && !problems.includes(c) }
		if p.Kind != KindNode && !slices.ContainsFunc(conditions, isMet) {
			surveyed[i].Subject = ""
		}
	}
	return surveyed
}

// WaitExcept waits for the conditions that were not among the problems before a change, and checks the others
// once. It returns the problems of each group.
func WaitExcept(ctx context.Context, step status.Step, before Problems, conditions ...Condition) (caused, remaining Problems) {
	var expected, excused []Condition
	for _, c := range conditions {
		if before.excuses(c) {
			excused = append(excused, c)
		} else {
			expected = append(expected, c)
		}
	}

	caused = Wait(ctx, step, expected...)
	if wait.Interruption(ctx) != nil {
		return caused, nil
	}
	once, cancel := context.WithTimeout(context.WithoutCancel(ctx), surveyTime)
	defer cancel()
	return caused, Check(once, excused...)
}

// excuses reports whether a change cannot be expected to meet a condition, given the problems before it.
func (all Problems) excuses(c Condition) bool {
	switch c.Kind {
	case KindAPI:
		return false
	case KindServices: // a new node needs its kube-proxy
		return all.includes(c) || all.Has(KindAdmission, "")
	default:
		return all.includes(c)
	}
}
