package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// topologyKey is the node label used to schedule a pod onto the node that holds its volumes.
const topologyKey = driverName + "/node"

// node implements the CSI Node service, which mounts local volumes into pods.
type node struct {
	csi.UnimplementedNodeServer
	store *store
}

func (s *store) topology() *csi.Topology {
	return &csi.Topology{Segments: map[string]string{topologyKey: s.node}}
}

func (n *node) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: n.store.node, AccessibleTopology: n.store.topology()}, nil
}

func (n *node) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	out := &csi.NodeGetCapabilitiesResponse{}
	for _, t := range []csi.NodeServiceCapability_RPC_Type{
		csi.NodeServiceCapability_RPC_EXPAND_VOLUME,
		csi.NodeServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
	} {
		out.Capabilities = append(out.Capabilities, &csi.NodeServiceCapability{
			Type: &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: t}},
		})
	}
	return out, nil
}

// mounts returns the paths at which a volume is mounted.
func (s *store) mounts(id string) (at []string, err error) {
	dir, err := s.dirOf(volumes, id)
	if status.Code(err) == codes.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	// Match by suffix. Paths in mountinfo are relative to the root of the file system, and the store
	// may be a subdirectory of that root.
	data := strings.TrimPrefix(entry{dir: dir}.data(), s.dir)
	all, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) { return !strings.HasSuffix(m.Root, data), false })
	for _, m := range all {
		at = append(at, m.Mountpoint)
	}
	return at, err
}

func (n *node) NodePublishVolume(_ context.Context, req *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	id, target := req.GetVolumeId(), req.GetTargetPath()
	if id == "" || target == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID and target path are required")
	}
	if err := checkCapabilities(req.GetVolumeCapability()); err != nil {
		return nil, err
	}
	volume, err := n.store.find(volumes, id)
	if err != nil {
		return nil, err
	}
	at, err := n.store.mounts(id)
	if err != nil {
		return nil, err
	}
	if slices.Contains(at, target) {
		return &csi.NodePublishVolumeResponse{}, nil
	}
	if len(at) > 0 && req.GetVolumeCapability().GetAccessMode().GetMode() == csi.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER {
		return nil, status.Errorf(codes.FailedPrecondition, "volume is restricted to one pod and is already mounted at %s", at[0])
	}
	return &csi.NodePublishVolumeResponse{}, mount(volume.data(), target, req.GetReadonly())
}

// mount bind-mounts dir at the given path. It removes the mount point on failure.
func mount(dir, at string, readOnly bool) error {
	if err := os.MkdirAll(at, 0o750); err != nil {
		return err
	}
	err := unix.Mount(dir, at, "", unix.MS_BIND, "")
	if err == nil && readOnly {
		err = unix.Mount("", at, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("mounting %s at %s: %w", dir, at, err), unmount(at))
	}
	return nil
}

func unmount(at string) error {
	if err := unix.Unmount(at, 0); err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOENT) { // not mounted, or does not exist
		return fmt.Errorf("unmounting %s: %w", at, err)
	}
	if err := os.Remove(at); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func (n *node) NodeUnpublishVolume(_ context.Context, req *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if req.GetVolumeId() == "" || req.GetTargetPath() == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID and target path are required")
	}
	return &csi.NodeUnpublishVolumeResponse{}, unmount(req.GetTargetPath())
}

// NodeExpandVolume records the new size.
func (n *node) NodeExpandVolume(_ context.Context, req *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	if req.GetVolumeId() == "" || req.GetVolumePath() == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID and volume path are required")
	}
	release, err := n.store.lock(volumes, req.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer release()
	volume, err := n.store.find(volumes, req.GetVolumeId())
	if err != nil {
		return nil, err
	}
	volume.Bytes = max(volume.Bytes, req.GetCapacityRange().GetRequiredBytes())
	return &csi.NodeExpandVolumeResponse{CapacityBytes: volume.Bytes}, volume.write(volume.dir)
}
