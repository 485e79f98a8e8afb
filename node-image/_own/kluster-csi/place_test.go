package main

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	ktesting "k8s.io/client-go/testing"
	"sigs.k8s.io/yaml"
)

func parsed(t *testing.T, text string) runtime.Object {
	t.Helper()
	o := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
		t.Fatal(err)
	}
	return o
}

// TestPlaces checks that cloned or restored PVCs and pre-provisioned snapshots are assigned to the
// node that holds their data. All other objects must be unchanged.
func TestPlaces(t *testing.T) {
	kinds := map[schema.GroupVersionResource]string{
		claims: "PersistentVolumeClaimList", pvs: "PersistentVolumeList", classes: "StorageClassList",
		snaps: "VolumeSnapshotList", contents: "VolumeSnapshotContentList",
	}
	var objects []runtime.Object
	for _, text := range []string{
		`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: own}, provisioner: local.csi.kluster.dev}`,
		`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: other}, provisioner: example.com}`,
		`{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv}, spec: {csi: {driver: local.csi.kluster.dev, volumeHandle: node-2/pvc-1}}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: bound, namespace: ns}, spec: {storageClassName: own, volumeName: pv}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: empty, namespace: ns}, spec: {storageClassName: own}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: clone, namespace: ns},
		  spec: {storageClassName: own, dataSourceRef: {kind: PersistentVolumeClaim, name: bound}}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: others, namespace: ns},
		  spec: {storageClassName: other, dataSourceRef: {kind: PersistentVolumeClaim, name: bound}}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: restored, namespace: ns},
		  spec: {storageClassName: own, dataSourceRef: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: s}}}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: placed, namespace: ns, annotations: {volume.kubernetes.io/selected-node: node-1}},
		  spec: {storageClassName: own, dataSourceRef: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: s}}}`,
		`{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: s, namespace: ns}, status: {boundVolumeSnapshotContentName: made}}`,
		`{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotContent, metadata: {name: made},
		  spec: {driver: local.csi.kluster.dev, source: {volumeHandle: node-3/pvc-2}}, status: {snapshotHandle: node-3/snapshot-1}}`,
		`{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotContent, metadata: {name: brought},
		  spec: {driver: local.csi.kluster.dev, source: {snapshotHandle: node-1/snapshot-2}}}`,
		`{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotContent, metadata: {name: others},
		  spec: {driver: example.com, source: {snapshotHandle: node-1/snapshot-2}}}`,
	} {
		objects = append(objects, parsed(t, text))
	}
	client := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), kinds, objects...)
	patched := make(chan string, 100)
	client.PrependReactor("patch", "*", func(a ktesting.Action) (bool, runtime.Object, error) {
		patched <- a.(ktesting.PatchAction).GetName()
		return false, nil, nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- newPlacer(client).run(ctx) }()
	seen := map[string]bool{}
	for len(seen) < 4 {
		seen[<-patched] = true
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(map[string]bool{"clone": true, "restored": true, "made": true, "brought": true}, seen); diff != "" {
		t.Error(diff)
	}
	got := map[string]string{}
	for r, key := range map[schema.GroupVersionResource]string{claims: selectedNode, contents: managedBy} {
		list, err := client.Resource(r).List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range list.Items {
			got[o.GetName()] = o.GetAnnotations()[key] + o.GetLabels()[key]
		}
	}
	want := map[string]string{
		"bound": "", "empty": "", "others": "", "placed": "node-1", "clone": "node-2", "restored": "node-3", "made": "node-3", "brought": "node-1",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
