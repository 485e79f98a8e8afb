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

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// Labels of the host cluster's objects.
const (
	managedLabel, managedBy = "app.kubernetes.io/managed-by", "kluster"
	managed                 = managedLabel + "=" + managedBy
	// partLabel holds the name of the record that an object belongs to.
	partLabel = "io.kluster.part"
)

// indexed are the labels of nodes that objects carry too, so that the API server can select by
// them. Others are too long for that.
var indexed = []string{nodespec.LabelCluster, nodespec.LabelCreation, nodespec.LabelRole, nodespec.LabelNode}

// recordKey is the key of a ConfigMap that holds a record, with the version of its format.
const recordKey = "record.v1.json"

// record is what is known of a node or a network while no pod runs. It is a ConfigMap, whose
// name the API hands out once: that makes it the lock, too.
type record struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels"`

	// Subnets and VNI are those of a network.
	Subnets []netip.Prefix `json:"subnets,omitempty"`
	VNI     int            `json:"vni,omitempty"`

	Image   string          `json:"image,omitempty"`
	Network string          `json:"network,omitempty"`
	Addrs   []netip.Addr    `json:"addrs,omitempty"`
	Ports   []provider.Port `json:"ports,omitempty"`
	Pod     *nodespec.Pod   `json:"pod,omitempty"` // nil if it has none
	Claim   bool            `json:"claim,omitempty"`
	// Wanted is the state that was asked for last.
	Wanted provider.State `json:"wanted,omitempty"`
	// Log and ExitCode are of pods that kluster has stopped.
	Log       string    `json:"log,omitempty"`
	ExitCode  int       `json:"exitCode,omitempty"`
	HeldUntil time.Time `json:"heldUntil,omitzero"`

	at metav1.ObjectMeta
}

func (r *record) id() string          { return path.Join(r.at.Namespace, r.at.Name, string(r.at.UID)) }
func (r *record) isNetwork() bool     { return r.at.Name == peersService }
func (r *record) role() nodespec.Role { return nodespec.Role(r.Labels[nodespec.LabelRole]) }
func (r *record) podName() string     { return r.at.Name + "-0" }

// meta is that of all objects of a record.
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

// keep stores a new record by a name in its cluster's namespace.
func (p *Provider) keep(ctx context.Context, r *record, part string) error {
	r.at = metav1.ObjectMeta{Namespace: p.namespaceOf(r.Labels), Name: part}
	if err := p.ensureNamespace(ctx, r); err != nil {
		return err
	}
	made, err := p.api.CoreV1().ConfigMaps(r.at.Namespace).Create(ctx, r.configMap(r.meta()), metav1.CreateOptions{})
	if err == nil {
		r.at = made.ObjectMeta
	}
	return err
}

// find gives the record of an ID. Another one of its name does not count.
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

// change changes a record as it is now.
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

// records are those whose labels match sel, by name.
func (p *Provider) records(ctx context.Context, sel provider.Selector) ([]*record, error) {
	list, err := p.api.CoreV1().ConfigMaps(p.namespaceOf(sel)).List(ctx, listing(sel))
	if err != nil {
		return nil, err
	}
	var found []*record
	for i := range list.Items {
		// Anybody may have a ConfigMap with these labels in a namespace of their own.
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

// listing selects as much of sel as the API server can.
func listing(sel provider.Selector) metav1.ListOptions {
	terms := managed
	for _, key := range indexed {
		if value := sel[key]; value != "" && len(validation.IsValidLabelValue(value)) == 0 {
			terms += "," + key + "=" + value
		}
	}
	return metav1.ListOptions{LabelSelector: terms}
}

// A hold is long enough for clocks that differ, and for a renewal or two that fail.
const holdTime, renewTime = time.Minute, 15 * time.Second

// hold renews a record until it is removed or this process ends. Other machines cannot see the
// process.
func (p *Provider) hold(ctx context.Context, id string) {
	for wait.For(ctx, renewTime) {
		try, cancel := context.WithTimeout(ctx, renewTime)
		err := p.change(try, id, func(r *record) { r.HeldUntil = time.Now().Add(holdTime) })
		cancel()
		if errors.Is(err, provider.ErrNotFound) {
			return
		}
	}
}
