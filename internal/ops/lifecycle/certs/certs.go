// Package certs renews a cluster's certificates, even expired ones, and issues user kubeconfigs.
package certs

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/certexpiry"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

// Options configures Renew.
type Options struct {
	Cluster string
	// Kubeconfig is the file to update with the new admin certificate, or "" for the default
	// kubeconfig files. The file that "kluster create" wrote is always updated too.
	Kubeconfig string
	// Force allows a renewal that makes etcd lose its quorum for a while.
	Force   bool
	Timeout time.Duration
}

// Renewed is the result of a renewal.
type Renewed struct {
	Cluster string    `json:"cluster"`
	Expires time.Time `json:"expires"` // the earliest expiry of any certificate
	// Kubeconfigs are the files that were updated.
	Kubeconfigs []string `json:"kubeconfigs"`
	outcome.Outcome
}

type renewal struct {
	*change.Change
	opt           Options
	nodes         []apiservers.Member
	controlPlanes []apiservers.Member
	ca            *pki.CAs
	restarted     time.Time
	result        Renewed
}

// plan lists the steps of a renewal. It needs no rollback, because old and new certificates work
// together and every step can be repeated. The steps before the restarts need no API server.
var plan = []steps.Step[*renewal]{
	{Name: "check", Title: "Running preflight checks", Run: steps.Quiet((*renewal).check)},
	{Name: "control plane certificates", Title: "Renewing control plane certificates", Run: steps.Quiet((*renewal).renewControlPlanes)},
	{Name: "kubeconfig", Title: "Updating the kubeconfig", Run: steps.Quiet((*renewal).updateKubeconfigs)},
	{Name: "kubelet certificates", Title: "Renewing kubelet certificates", Run: steps.Quiet((*renewal).renewKubelets)},
	{Name: "control plane restart", Title: "Restarting the control plane", Run: steps.Quiet((*renewal).restartControlPlanes)},
	// A kubelet that starts while the API server is down reports its node as NotReady.
	{Name: "kubelet restart", Title: "Restarting kubelets", Run: steps.Quiet((*renewal).restartKubelets)},
	{Name: "recovery", Title: "Waiting for nodes", Run: (*renewal).awaitRecovery},
}

// Renew issues new certificates from the cluster's CAs and restarts the components that use them.
// Workloads keep running.
func Renew(ctx context.Context, env *cluster.Env, opt Options) (*Renewed, error) {
	r := &renewal{opt: opt, result: Renewed{Cluster: opt.Cluster, Kubeconfigs: []string{}}}
	how := change.Options{Kind: changespec.Certs, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout}
	o, err := change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) error {
		ctx, cancel := c.Limit(ctx)
		defer cancel()
		r.Change = c
		return steps.Run(ctx, r, env.Reporter, steps.Back{}, plan)
	})
	if err != nil {
		return nil, err
	}
	r.result.Outcome = o
	r.result.Expires = certexpiry.First(ctx, apiservers.MachinesIn(r.nodes)).At
	return &r.result, nil
}

var rewritten = regexp.MustCompile(`^(` + cluster.KubeadmCerts + `|/var/lib/kubelet/pki/kubelet.*)$`)

func (r *renewal) check(ctx context.Context) (err error) {
	if r.nodes, err = apiservers.Members(ctx, r.Machines); err != nil {
		return err
	}
	for _, n := range r.nodes {
		if err := cluster.RequireRunning(n.Node); err != nil {
			return err
		}
		switch at, err := n.MountedAt(ctx, rewritten); {
		case err != nil:
			return err
		case at != "":
			return cluster.PreconditionError(fmt.Errorf("renewing certificates would overwrite the file mounted at %s on node %s", at, n.Name),
				"renew the other certificates individually; see: kluster exec %s -- kubeadm certs renew --help", n.Name)
		}
		if n.IsControlPlane() {
			r.controlPlanes = append(r.controlPlanes, n)
		}
	}
	if len(r.controlPlanes) == 0 {
		return apiservers.ErrNoAPI
	}
	if err := r.readCA(ctx); err != nil {
		return err
	}
	controlPlanes := apiservers.MachinesIn(r.controlPlanes)
	if certexpiry.First(ctx, controlPlanes).Fatal() {
		return r.Begin(ctx) // a member with expired certificates comes back only through the renewal
	}
	return r.Begin(ctx, cluster.NodeNames(controlPlanes)...)
}

func (r *renewal) readCA(ctx context.Context) error {
	keys, err := provision.ReadKeys(ctx, r.controlPlanes[0].Node)
	if err != nil {
		return err
	}
	if r.ca, err = pki.Read(keys["ca.crt"].Data, keys["ca.key"].Data, provider.SigningTime(ctx, r.Provider)); err != nil {
		return err
	}
	if at := r.ca.NotAfter(); time.Now().After(at) {
		return cluster.PreconditionError(fmt.Errorf("the cluster's CA expired on %s and cannot be renewed", at.Format(time.DateOnly)), "create a new cluster: kluster create")
	}
	return nil
}

func (r *renewal) renewControlPlanes(ctx context.Context) error {
	for _, n := range r.controlPlanes {
		if err := n.Run(ctx, "kubeadm", "certs", "renew", "all"); err != nil {
			return err
		}
	}
	return nil
}

// updateKubeconfigs puts the new admin certificate into the kubeconfig entries that "kluster
// create" wrote.
func (r *renewal) updateKubeconfigs(ctx context.Context) error {
	conf, err := r.Kubeconfig(ctx)
	if err != nil {
		return err
	}
	if r.Client, r.Dynamic, err = r.Clients(conf); err != nil { // the old certificate may have expired
		return err
	}
	entry, err := kubeconfig.Parse(conf)
	if err != nil {
		return err
	}
	for _, path := range cluster.WithRecordedKubeconfig(cluster.CandidateKubeconfigs(r.opt.Kubeconfig), r.Machines) {
		if old, _ := input.Kubeconfig.ReadFile(path); !kubeconfig.HasAdminOf(old, entry) { // a missing file has no entry
			continue
		}
		warning, err := kubeconfig.UpdateUser(ctx, path, entry)
		if warning != "" {
			r.Reporter.Note("%s", warning)
		}
		if err != nil {
			return err
		}
		r.result.Kubeconfigs = append(r.result.Kubeconfigs, path)
	}
	return r.ShareKubeconfig(ctx)
}

// renewKubelets issues new kubelet certificates. Rotation is not enough: a kubelet cannot rotate an
// expired certificate, and never rotates its serving certificate. A kubelet that keeps exiting over an
// expired one finds the new files at its next start.
func (r *renewal) renewKubelets(ctx context.Context) error {
	for _, n := range r.nodes {
		files, err := r.ca.KubeletFiles(n.Name)
		if err != nil {
			return err
		}
		var serving []nodespec.File
		if n.NodeConf.SelfSignedKubelet {
			err = n.Run(ctx, "rm", "-f", pki.KubeletServingCert, pki.KubeletServingKey)
		} else {
			serving, err = r.ca.KubeletServingFiles(n.Name, n.Addrs)
		}
		if err == nil {
			err = n.PutFiles(ctx, slices.Concat(files, serving)...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restartControlPlanes restarts one control plane at a time, so that an HA cluster stays available.
func (r *renewal) restartControlPlanes(ctx context.Context) error {
	r.Disturbed, r.restarted = true, time.Now()
	for _, n := range r.controlPlanes {
		began := time.Now()
		if err := agentclient.Restart(ctx, n.Node, agentapi.Restart{Containers: agentapi.ControlPlane}); err != nil {
			return fmt.Errorf("restarting the control plane of %s: %w", n.Name, err)
		}
		if err := ready.Await(ctx, status.Discard, ready.APIServer(n.Node)); err != nil {
			return err
		}
		ready.ReleaseLeases(ctx, r.Cluster, n.Node, began, ready.Elected...)
	}
	return nil
}

func (r *renewal) restartKubelets(ctx context.Context) error {
	return xslices.Parallel(ctx, r.nodes, func(ctx context.Context, n apiservers.Member) error {
		return n.Run(ctx, "systemctl", "try-restart", "kubelet", "kluster-network")
	})
}

func (r *renewal) awaitRecovery(ctx context.Context, step status.Step) error {
	if lb, found := xslices.Find(r.Machines, cluster.Node.IsLoadBalancer); found && !lb.IsRunning() {
		r.Workloads = nil
		return status.Skip("the load balancer is not running")
	}
	since := map[string]time.Time{}
	for _, n := range r.nodes {
		since[n.Name] = r.restarted
	}
	r.BeginAfter(ctx, since)
	return lifecycle.AwaitKubelets(ctx, r.Change, step)
}
