package main

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// defaultBytes is the size of a volume if the request does not specify one.
const defaultBytes = 1 << 30

// controller creates and deletes volumes and snapshots on the local node.
type controller struct {
	csi.UnimplementedControllerServer
	store *store
}

func (c *controller) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	out := &csi.ControllerGetCapabilitiesResponse{}
	for _, t := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
		csi.ControllerServiceCapability_RPC_CLONE_VOLUME,
		csi.ControllerServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
	} {
		out.Capabilities = append(out.Capabilities, &csi.ControllerServiceCapability{
			Type: &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: t}},
		})
	}
	return out, nil
}

func (c *controller) CreateVolume(ctx context.Context, req *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	if req.GetName() == "" {
		return nil, status.Error(codes.InvalidArgument, "volume name is required")
	}
	if err := checkCapabilities(req.GetVolumeCapabilities()...); err != nil {
		return nil, err
	}
	id := c.store.idOf(req.GetName())
	release, err := c.store.lock(volumes, id)
	if err != nil {
		return nil, err
	}
	defer release()
	r, from, err := c.wanted(req)
	if err != nil {
		return nil, err
	}
	have, err := c.store.find(volumes, id)
	switch {
	case status.Code(err) == codes.NotFound:
		err = c.store.create(ctx, volumes, id, r, from)
	case err == nil && (have.Source != r.Source || !fits(have.Bytes, req.GetCapacityRange())):
		err = status.Errorf(codes.AlreadyExists, "volume %s already exists with different parameters", req.GetName())
	case err == nil:
		r = have.record
	}
	if err != nil {
		return nil, err
	}
	return &csi.CreateVolumeResponse{Volume: &csi.Volume{
		VolumeId: id, CapacityBytes: r.Bytes, ContentSource: req.GetVolumeContentSource(),
		AccessibleTopology: []*csi.Topology{c.store.topology()},
	}}, nil
}

// wanted returns the metadata for the requested volume, and the directory to copy its initial data
// from. The directory is "" if the volume starts empty.
func (c *controller) wanted(req *csi.CreateVolumeRequest) (r record, from string, err error) {
	r = record{Bytes: cmp.Or(req.GetCapacityRange().GetRequiredBytes(), defaultBytes), Created: time.Now()}
	if req.GetVolumeContentSource() != nil {
		k := volumes
		r.Source = req.GetVolumeContentSource().GetVolume().GetVolumeId()
		if s := req.GetVolumeContentSource().GetSnapshot(); s != nil {
			k, r.Source = snapshots, s.GetSnapshotId()
		}
		source, err := c.store.find(k, r.Source)
		if err != nil {
			return r, "", err
		}
		r.Bytes, from = max(r.Bytes, source.Bytes), source.data()
	}
	if !fits(r.Bytes, req.GetCapacityRange()) {
		return r, "", status.Errorf(codes.OutOfRange, "volume size of %d bytes exceeds the requested limit", r.Bytes)
	}
	return r, from, nil
}

func fits(bytes int64, r *csi.CapacityRange) bool {
	return bytes >= r.GetRequiredBytes() && (r.GetLimitBytes() == 0 || bytes <= r.GetLimitBytes())
}

var multiNodeModes = []csi.VolumeCapability_AccessMode_Mode{
	csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY,
	csi.VolumeCapability_AccessMode_MULTI_NODE_SINGLE_WRITER,
	csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER,
}

func checkCapabilities(all ...*csi.VolumeCapability) error {
	if len(all) == 0 {
		return status.Error(codes.InvalidArgument, "volume capabilities are required")
	}
	for _, one := range all {
		switch {
		case one.GetMount() == nil:
			return status.Error(codes.InvalidArgument, "block volumes are not supported")
		case one.GetMount().GetFsType() != "" || len(one.GetMount().GetMountFlags()) > 0:
			return status.Error(codes.InvalidArgument, "fsType and mount options are not supported: volumes are directories on the node's disk")
		case slices.Contains(multiNodeModes, one.GetAccessMode().GetMode()):
			return status.Error(codes.InvalidArgument, "multi-node access modes are not supported: volumes are local to one node")
		}
	}
	return nil
}

func (c *controller) DeleteVolume(_ context.Context, req *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	if req.GetVolumeId() == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID is required")
	}
	release, err := c.store.lock(volumes, req.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer release()
	at, err := c.store.mounts(req.GetVolumeId())
	if err != nil {
		return nil, err
	}
	if len(at) > 0 {
		return nil, status.Errorf(codes.FailedPrecondition, "volume is still mounted at %s", at[0])
	}
	return &csi.DeleteVolumeResponse{}, c.store.remove(volumes, req.GetVolumeId())
}

func (c *controller) ValidateVolumeCapabilities(_ context.Context, req *csi.ValidateVolumeCapabilitiesRequest) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	if req.GetVolumeId() == "" || len(req.GetVolumeCapabilities()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "volume ID and capabilities are required")
	}
	if _, err := c.store.find(volumes, req.GetVolumeId()); err != nil {
		return nil, err
	}
	if err := checkCapabilities(req.GetVolumeCapabilities()...); err != nil {
		return &csi.ValidateVolumeCapabilitiesResponse{Message: status.Convert(err).Message()}, nil
	}
	return &csi.ValidateVolumeCapabilitiesResponse{Confirmed: &csi.ValidateVolumeCapabilitiesResponse_Confirmed{
		VolumeCapabilities: req.GetVolumeCapabilities(),
	}}, nil
}

func (c *controller) CreateSnapshot(ctx context.Context, req *csi.CreateSnapshotRequest) (*csi.CreateSnapshotResponse, error) {
	if req.GetName() == "" || req.GetSourceVolumeId() == "" {
		return nil, status.Error(codes.InvalidArgument, "snapshot name and source volume ID are required")
	}
	id := c.store.idOf(req.GetName())
	release, err := c.store.lock(snapshots, id)
	if err != nil {
		return nil, err
	}
	defer release()
	have, err := c.store.find(snapshots, id)
	r := have.record
	switch {
	case status.Code(err) == codes.NotFound:
		r, err = c.snapshot(ctx, id, req.GetSourceVolumeId())
	case err == nil && r.Source != req.GetSourceVolumeId():
		err = status.Errorf(codes.AlreadyExists, "snapshot %s already exists with a different source volume", req.GetName())
	}
	if err != nil {
		return nil, err
	}
	return &csi.CreateSnapshotResponse{Snapshot: &csi.Snapshot{
		SnapshotId: id, SourceVolumeId: r.Source, SizeBytes: r.Bytes, CreationTime: timestamppb.New(r.Created), ReadyToUse: true,
	}}, nil
}

func (c *controller) snapshot(ctx context.Context, id, volume string) (record, error) {
	source, err := c.store.find(volumes, volume)
	if err != nil {
		return record{}, err
	}
	r := record{Bytes: source.Bytes, Source: volume, Created: time.Now()}
	return r, c.store.create(ctx, snapshots, id, r, source.data())
}

func (c *controller) DeleteSnapshot(_ context.Context, req *csi.DeleteSnapshotRequest) (*csi.DeleteSnapshotResponse, error) {
	if req.GetSnapshotId() == "" {
		return nil, status.Error(codes.InvalidArgument, "snapshot ID is required")
	}
	release, err := c.store.lock(snapshots, req.GetSnapshotId())
	if err != nil {
		return nil, err
	}
	defer release()
	return &csi.DeleteSnapshotResponse{}, c.store.remove(snapshots, req.GetSnapshotId())
}
