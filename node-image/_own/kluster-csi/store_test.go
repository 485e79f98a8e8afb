package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var usual = []*csi.VolumeCapability{{
	AccessType: &csi.VolumeCapability_Mount{Mount: &csi.VolumeCapability_MountVolume{}},
	AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
}}

func fromSnapshot(id string) *csi.VolumeContentSource {
	return &csi.VolumeContentSource{Type: &csi.VolumeContentSource_Snapshot{Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: id}}}
}

func opened(t *testing.T, dir string) *controller {
	t.Helper()
	s, err := openStore(dir, "node-1")
	if err != nil {
		t.Fatal(err)
	}
	return &controller{store: s}
}

func made(t *testing.T, c *controller, name string, source *csi.VolumeContentSource) (id, data string) {
	t.Helper()
	got, err := c.CreateVolume(t.Context(), &csi.CreateVolumeRequest{Name: name, VolumeCapabilities: usual, VolumeContentSource: source})
	if err != nil {
		t.Fatal(err)
	}
	e, err := c.store.find(volumes, got.GetVolume().GetVolumeId())
	if err != nil {
		t.Fatal(err)
	}
	return got.GetVolume().GetVolumeId(), e.data()
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSnapshotOutlivesVolume checks that a snapshot keeps its data after the driver is killed and
// the source volume is changed and deleted.
func TestSnapshotOutlivesVolume(t *testing.T) {
	dir := t.TempDir()
	c := opened(t, dir)
	id, data := made(t, c, "pvc-1", nil)
	file := filepath.Join(data, "file")
	if err := os.WriteFile(file, []byte("before"), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("file", filepath.Join(data, "link")); err != nil {
		t.Fatal(err)
	}
	snapshot, err := c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "snapshot-1", SourceVolumeId: id})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("after"), 0o640); err != nil {
		t.Fatal(err)
	}
	half := filepath.Join(dir, string(staging), "half")
	if err := os.MkdirAll(filepath.Join(half, "data"), 0o700); err != nil {
		t.Fatal(err)
	}

	c = opened(t, dir) // simulate a node restart
	if _, err := os.Stat(half); !os.IsNotExist(err) {
		t.Errorf("what a killed driver was copying is left: %v", err)
	}
	if got := read(t, file); got != "after" {
		t.Errorf("the volume has %q", got)
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: id}); err != nil {
		t.Fatal(err)
	}
	_, restored := made(t, c, "pvc-2", fromSnapshot(snapshot.GetSnapshot().GetSnapshotId()))
	if got := read(t, filepath.Join(restored, "link")); got != "before" {
		t.Errorf("restored: %q", got)
	}
	if info, err := os.Stat(filepath.Join(restored, "file")); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("restored: %v, err = %v", info, err)
	}
}

// TestOtherNodesData covers requests for data on another node. A restore must make Kubernetes try
// another node, and a delete must fail so that Kubernetes does not consider the data deleted.
func TestOtherNodesData(t *testing.T) {
	c := opened(t, t.TempDir())
	const id = "node-2/snapshot-1"
	_, err := c.CreateVolume(t.Context(), &csi.CreateVolumeRequest{Name: "pvc-1", VolumeCapabilities: usual, VolumeContentSource: fromSnapshot(id)})
	if status.Code(err) != codes.ResourceExhausted {
		t.Errorf("restoring: err = %v", err)
	}
	if _, err := c.DeleteSnapshot(t.Context(), &csi.DeleteSnapshotRequest{SnapshotId: id}); err == nil {
		t.Error("deleted what another node has")
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: id}); err == nil {
		t.Error("deleted what another node has")
	}
}

// TestIDsStayInTheStore checks that no ID can escape the store's directories.
func TestIDsStayInTheStore(t *testing.T) {
	c := opened(t, t.TempDir())
	for _, id := range []string{"node-1/..", "node-1/../volumes", "node-1/a/b", "node-1/", "..", ""} {
		if _, err := c.store.find(volumes, id); status.Code(err) != codes.NotFound {
			t.Errorf("%q: err = %v", id, err)
		}
		if err := c.store.remove(volumes, id); err != nil {
			t.Errorf("%q: err = %v", id, err)
		}
	}
	if _, err := os.Stat(filepath.Join(c.store.dir, string(volumes))); err != nil {
		t.Error(err)
	}
	for _, name := range []string{"../x", "Ümläut", "a/b"} {
		if _, data := made(t, c, name, nil); filepath.Dir(filepath.Dir(data)) != filepath.Join(c.store.dir, string(volumes)) {
			t.Errorf("%q lies in %s", name, data)
		}
	}
}

func TestUnsupportedCapabilities(t *testing.T) {
	c := opened(t, t.TempDir())
	mode := func(m csi.VolumeCapability_AccessMode_Mode, with *csi.VolumeCapability_MountVolume) *csi.VolumeCapability {
		return &csi.VolumeCapability{AccessType: &csi.VolumeCapability_Mount{Mount: with}, AccessMode: &csi.VolumeCapability_AccessMode{Mode: m}}
	}
	for name, one := range map[string]*csi.VolumeCapability{
		"block device":  {AccessType: &csi.VolumeCapability_Block{Block: &csi.VolumeCapability_BlockVolume{}}},
		"many nodes":    mode(csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER, &csi.VolumeCapability_MountVolume{}),
		"file system":   mode(csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, &csi.VolumeCapability_MountVolume{FsType: "xfs"}),
		"mount options": mode(csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, &csi.VolumeCapability_MountVolume{MountFlags: []string{"noexec"}}),
	} {
		_, err := c.CreateVolume(t.Context(), &csi.CreateVolumeRequest{Name: "pvc-1", VolumeCapabilities: []*csi.VolumeCapability{one}})
		if status.Code(err) != codes.InvalidArgument {
			t.Errorf("%s: err = %v", name, err)
		}
	}
}
