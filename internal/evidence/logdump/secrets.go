package logdump

import (
	"context"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// withheld starts the entry of Summary.Missing about the texts that may hold unknown values.
const withheld = "what containers and the test printed, which may hold values of Secrets"

// firstSecretsTimeout is short, because the nodes wait for it, and the Secrets are read again at the end.
const firstSecretsTimeout = 5 * time.Second

// ReadSecrets returns the index for quoting a cluster's output. It uses o.API, o.Provider and o.Machines.
func ReadSecrets(ctx context.Context, o Options) *secretindex.Index {
	ctx = klog.NewContext(ctx, klog.Logger{}) // as in gather
	index := o.newIndex()
	if o.readSecrets(ctx, index, o.API) == nil {
		o.readPodNames(ctx, index)
	}
	return index
}

// ControlPlanes returns the machines that record the Secrets.
func (o *Options) ControlPlanes() []provider.Node {
	var nodes []provider.Node
	for _, m := range o.Machines {
		if m.Role == string(nodespec.RoleControlPlane) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

func (o *Options) newIndex() *secretindex.Index {
	switch {
	case o.Secrets != nil:
		return o.Secrets.Clone()
	case o.API == nil && o.APIError == nil: // the cluster never had an API server
		return secretindex.Empty()
	default:
		return secretindex.New()
	}
}

// readSecrets asks the control planes and, unless it is nil, the API. It returns the API's error. Whether
// values are still unknown is for the index to say.
func (o *Options) readSecrets(ctx context.Context, index *secretindex.Index, api *inventory.API) error {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		_ = retry(ctx, commandTimeout, func(ctx context.Context) error { return index.ReadNodes(ctx, o.Provider, o.ControlPlanes()) })
	})

	if api == nil {
		return nil
	}
	return retry(ctx, requestTimeout, func(ctx context.Context) error {
		_, err := index.List(ctx, api.Client.CoreV1().Secrets(metav1.NamespaceAll))
		return err
	})
}

// readPodNames ignores errors, because a redactor that lacks names only hides more.
func (o *Options) readPodNames(ctx context.Context, index *secretindex.Index) {
	if o.API == nil {
		return
	}
	_ = within(ctx, requestTimeout, func(ctx context.Context) error {
		list, err := o.API.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		if err == nil {
			index.AddPods(list.Items)
		}
		return err
	})
}

// hideSecrets keeps every value that the Secrets have had out of the export, also out of the files that
// are already written. api is nil if it does not answer.
func (e *export) hideSecrets(ctx context.Context, api *inventory.API) error {
	if e.readSecrets(ctx, e.secrets, api) == nil && api != nil && !e.api.HasAllPods {
		e.readPodNames(ctx, e.secrets)
	}
	e.secrets.AddPods(e.api.Pods)
	for _, o := range e.api.Objects {
		e.secrets.AddName(o.Kind, o.Namespace, o.Name)
	}

	e.unknownSecrets = e.secrets.Err()
	return e.out.Use(e.secrets.Redactor())
}

// answeringAPI returns nil if the API server has not answered.
func (e *export) answeringAPI() *inventory.API {
	if !e.api.answers {
		return nil
	}
	return e.API
}

// withholds reports whether a text that a container or the test printed must be left out, and notes that.
func (e *export) withholds() bool {
	if e.unknownSecrets == nil {
		return false
	}
	e.hasWithheld.Store(true)
	return true
}

// withholdsLog is withholds for a container's log. That of a static pod says why the API is down, and
// is safe, because such a pod cannot use a Secret. Its UID is a hash, not a UUID.
func (e *export) withholdsLog(log diagnose.LogName) bool {
	isStatic := log.PodUID != "" && !strings.Contains(string(log.PodUID), "-")
	return !isStatic && e.withholds()
}
