package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
)

// Resources that a placer watches or patches.
var (
	claims   = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumeclaims"}
	pvs      = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumes"}
	classes  = schema.GroupVersionResource{Group: "storage.k8s.io", Version: "v1", Resource: "storageclasses"}
	snaps    = schema.GroupVersionResource{Group: "snapshot.storage.k8s.io", Version: "v1", Resource: "volumesnapshots"}
	contents = schema.GroupVersionResource{Group: "snapshot.storage.k8s.io", Version: "v1", Resource: "volumesnapshotcontents"}
)

const (
	// selectedNode is the PVC annotation that selects the node on which the volume is provisioned.
	selectedNode = "volume.kubernetes.io/selected-node"
	// managedBy is the label that assigns a VolumeSnapshotContent to one node's csi-snapshotter.
	managedBy = "snapshot.storage.kubernetes.io/managed-by"
	// resyncPeriod is the informer's resync period. Each resync retries the failed patches.
	resyncPeriod = 10 * time.Second
)

// placer assigns PVCs and snapshots to the node that holds their source data. Without it, a cloned
// or restored volume could be scheduled onto a node that does not have the data to copy.
type placer struct {
	client    dynamic.Interface
	informers dynamicinformer.DynamicSharedInformerFactory
	changed   chan struct{}
}

func newPlacer(client dynamic.Interface) *placer {
	return &placer{client, dynamicinformer.NewDynamicSharedInformerFactory(client, resyncPeriod), make(chan struct{}, 1)}
}

// run reconciles all objects on every change, until ctx is done.
func (p *placer) run(ctx context.Context) error {
	notify := func() {
		select {
		case p.changed <- struct{}{}:
		default:
		}
	}
	for _, r := range []schema.GroupVersionResource{claims, pvs, classes, snaps, contents} {
		if _, err := p.informers.ForResource(r).Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { notify() }, UpdateFunc: func(any, any) { notify() },
		}); err != nil {
			return err
		}
	}
	p.informers.Start(ctx.Done())
	defer p.informers.Shutdown()
	p.informers.WaitForCacheSync(ctx.Done())
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.changed:
			p.placeSnapshots(ctx)
			p.placeClaims(ctx)
		}
	}
}

// placeSnapshots assigns each snapshot to the snapshotter on the node that holds its data.
func (p *placer) placeSnapshots(ctx context.Context) {
	for _, c := range p.all(contents) {
		if text(c, "spec", "driver") != driverName || c.GetLabels()[managedBy] != "" {
			continue
		}
		source := text(c, "spec", "source", "volumeHandle") + text(c, "spec", "source", "snapshotHandle") // only one is set
		p.mark(ctx, contents, c, "labels", managedBy, source)
	}
}

// placeClaims assigns each unbound PVC with a data source to the node that holds the source.
func (p *placer) placeClaims(ctx context.Context) {
	for _, c := range p.all(claims) {
		if text(c, "spec", "volumeName") != "" || c.GetAnnotations()[selectedNode] != "" {
			continue
		}
		if class := p.get(classes, "", text(c, "spec", "storageClassName")); text(class, "provisioner") == driverName {
			p.mark(ctx, claims, c, "annotations", selectedNode, p.sourceOf(c))
		}
	}
}

// sourceOf returns the volume or snapshot ID of a PVC's data source, or "" if it has none yet.
func (p *placer) sourceOf(claim *unstructured.Unstructured) string {
	name := text(claim, "spec", "dataSourceRef", "name")
	switch text(claim, "spec", "dataSourceRef", "kind") {
	case "PersistentVolumeClaim":
		source := p.get(claims, claim.GetNamespace(), name)
		if pv := p.get(pvs, "", text(source, "spec", "volumeName")); text(pv, "spec", "csi", "driver") == driverName {
			return text(pv, "spec", "csi", "volumeHandle")
		}
	case "VolumeSnapshot":
		snapshot := p.get(snaps, claim.GetNamespace(), name)
		if c := p.get(contents, "", text(snapshot, "status", "boundVolumeSnapshotContentName")); text(c, "spec", "driver") == driverName {
			return text(c, "status", "snapshotHandle")
		}
	}
	return ""
}

// mark labels or annotates o with the node that stores the given volume or snapshot. The patch
// includes the resourceVersion, so it cannot overwrite a node that the scheduler just selected.
func (p *placer) mark(ctx context.Context, r schema.GroupVersionResource, o *unstructured.Unstructured, field, key, id string) {
	node, _, ok := strings.Cut(id, "/")
	if !ok {
		return
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": o.GetResourceVersion(), field: map[string]string{key: node}}})
	if err == nil {
		_, err = p.client.Resource(r).Namespace(o.GetNamespace()).Patch(ctx, o.GetName(), types.MergePatchType, patch, metav1.PatchOptions{})
	}
	what := fmt.Sprintf("%s %s belongs on node %s", o.GetKind(), o.GetName(), node)
	if err != nil {
		slog.Warn(what+", but patching it failed", "error", err)
		return
	}
	slog.Info(what)
}

func (p *placer) all(r schema.GroupVersionResource) (out []*unstructured.Unstructured) {
	list, err := p.informers.ForResource(r).Lister().List(labels.Everything())
	if err != nil {
		return nil // cannot happen: the lister reads the informer's cache
	}
	for _, o := range list {
		out = append(out, o.(*unstructured.Unstructured))
	}
	return out
}

// get returns the named object, or an empty one if it does not exist.
func (p *placer) get(r schema.GroupVersionResource, namespace, name string) *unstructured.Unstructured {
	list := p.informers.ForResource(r).Lister()
	o, err := list.Get(name)
	if namespace != "" {
		o, err = list.ByNamespace(namespace).Get(name)
	}
	if err != nil {
		return &unstructured.Unstructured{}
	}
	return o.(*unstructured.Unstructured)
}

func text(o *unstructured.Unstructured, path ...string) string {
	s, _, _ := unstructured.NestedString(o.Object, path...)
	return s
}
