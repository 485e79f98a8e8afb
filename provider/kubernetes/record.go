package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/retry"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Labels on the objects that kluster creates in the host cluster.
const (
	managedLabel, managedBy = "app.kubernetes.io/managed-by", "kluster"
	managed                 = managedLabel + "=" + managedBy
	// partLabel identifies the node or network that owns an object, by the name of its ConfigMap.
	partLabel = "io.kluster.part"
)

// indexed lists the node labels that are copied to Kubernetes objects, so that the API server can
// filter by them. Other node labels are too long to be Kubernetes labels.
var indexed = []string{nodespec.LabelCluster, nodespec.LabelCreation, nodespec.LabelRole, nodespec.LabelNode}

// recordKey is the ConfigMap key for the state of a node or network. "v1" is the format version.
const recordKey = "record.v1.json"

// record holds the state of a node or network. It is stored in a ConfigMap, so it persists while no
// pod is running. ConfigMap names are unique, so creating a record also acts as a lock.
type record struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels"`

	// Subnets and VNI (the VXLAN network identifier) are set for networks, not for nodes.
	Subnets []netip.Prefix `json:"subnets,omitempty"`
	VNI     int            `json:"vni,omitempty"`

	Image   string          `json:"image,omitempty"`
	Network string          `json:"network,omitempty"`
	Addrs   []netip.Addr    `json:"addrs,omitempty"`
	Ports   []provider.Port `json:"ports,omitempty"`
	Pod     *nodespec.Pod   `json:"pod,omitempty"` // nil if the node has no pod
	Claim   bool            `json:"claim,omitempty"`
	// Wanted is the most recently requested state.
	Wanted provider.State `json:"wanted,omitempty"`
	// Log and ExitCode are saved when kluster stops the pod.
	Log       string    `json:"log,omitempty"`
	ExitCode  int       `json:"exitCode,omitempty"`
	HeldUntil time.Time `json:"heldUntil,omitzero"`

	at metav1.ObjectMeta
}

func (r *record) id() string          { return path.Join(r.at.Namespace, r.at.Name, string(r.at.UID)) }
func (r *record) isNetwork() bool     { return r.at.Name == peersService }
func (r *record) role() nodespec.Role { return nodespec.Role(r.Labels[nodespec.LabelRole]) }
func (r *record) podName() string     { return r.at.Name + "-0" }

// meta returns the metadata shared by all Kubernetes objects of this node or network.
func (r *record) meta() metav1.ObjectMeta {
	labels := map[string]string{managedLabel: managedBy, partLabel: r.at.Name}
	for _, key := range indexed {
		if value := r.Labels[key]; value != "" {
			labels[key] = value
		}
	}
	return metav1.ObjectMeta{Namespace: r.at.Namespace, Name: r.at.Name, Labels: labels}
}

func (r *record) configMap(meta metav1.ObjectMeta) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{recordKey: string(encode.JSON(r))}}
}

func recordOf(c *corev1.ConfigMap) (*record, error) {
	r := &record{at: c.ObjectMeta}
	if err := json.Unmarshal([]byte(c.Data[recordKey]), r); err != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", c.Namespace, c.Name, err)
	}
	return r, nil
}

// createRecord stores r in a new ConfigMap with the given name, in its cluster's namespace.
func (p *Provider) createRecord(ctx context.Context, r *record, part string) error {
	r.at = metav1.ObjectMeta{Namespace: p.namespaceOf(r.Labels), Name: part}
	if err := p.ensureNamespace(ctx, r); err != nil {
		return err
	}
	created, err := p.api.CoreV1().ConfigMaps(r.at.Namespace).Create(ctx, r.configMap(r.meta()), metav1.CreateOptions{})
	if err == nil {
		r.at = created.ObjectMeta
	}
	return err
}

// find loads the state of a node or network from its ConfigMap. The ID is NAMESPACE/NAME[/UID]. If
// the ConfigMap has been recreated with a different UID, find returns ErrNotFound.
func (p *Provider) find(ctx context.Context, id string) (*record, error) {
	parts := strings.SplitN(id, "/", 3)
	if len(parts) < 2 {
		return nil, fmt.Errorf("node %q: %w", id, provider.ErrNotFound)
	}
	c, err := p.api.CoreV1().ConfigMaps(parts[0]).Get(ctx, parts[1], metav1.GetOptions{})
	if err == nil && len(parts) == 3 && string(c.UID) != parts[2] {
		err = provider.ErrNotFound
	}
	if err != nil {
		return nil, explain(err, "looking up %s in namespace %s", parts[1], parts[0])
	}
	return recordOf(c)
}

// change applies edit to the stored state of a node or network, retrying on conflict.
func (p *Provider) change(ctx context.Context, id string, edit func(*record)) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		r, err := p.find(ctx, id)
		if err != nil {
			return err
		}
		edit(r)
		return errorOf(p.api.CoreV1().ConfigMaps(r.at.Namespace).Update(ctx, r.configMap(r.at), metav1.UpdateOptions{}))
	})
}

// records returns the stored state of the nodes and networks that match sel, sorted by name.
func (p *Provider) records(ctx context.Context, sel provider.Selector) ([]*record, error) {
	list, err := p.api.CoreV1().ConfigMaps(p.namespaceOf(sel)).List(ctx, listOptions(sel))
	if err != nil {
		return nil, err
	}
	var found []*record
	for i := range list.Items {
		// Ignore namespaces that are not kluster's, because any user can put kluster's labels on a
		// ConfigMap in their own namespace.
		if !strings.HasPrefix(list.Items[i].Namespace, namespacePrefix) {
			continue
		}
		r, err := recordOf(&list.Items[i])
		if err != nil {
			return nil, err
		}
		if sel.Matches(r.Labels) && r.at.Namespace == p.namespaceOf(r.Labels) {
			found = append(found, r)
		}
	}
	slices.SortFunc(found, func(a, b *record) int { return cmp.Compare(a.Name, b.Name) })
	return found, nil
}

// listOptions converts sel to list options. It omits labels that the API server cannot filter by.
func listOptions(sel provider.Selector) metav1.ListOptions {
	terms := managed
	for _, key := range indexed {
		if value := sel[key]; value != "" && len(validation.IsValidLabelValue(value)) == 0 {
			terms += "," + key + "=" + value
		}
	}
	return metav1.ListOptions{LabelSelector: terms}
}

// The lease is long enough to tolerate clock skew and one or two failed renewals.
const leaseDuration, renewInterval = time.Minute, 15 * time.Second

// renewLease keeps renewing the lease stored in a ConfigMap until the ConfigMap is deleted. The
// lease tells kluster processes on other hosts that this process is still alive.
func (p *Provider) renewLease(ctx context.Context, id string) {
	for wait.For(ctx, renewInterval) {
		try, cancel := context.WithTimeout(ctx, renewInterval)
		err := p.change(try, id, func(r *record) { r.HeldUntil = time.Now().Add(leaseDuration) })
		cancel()
		if errors.Is(err, provider.ErrNotFound) {
			return
		}
	}
}
