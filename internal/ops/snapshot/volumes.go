package snapshot

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

func (s *saver) isHostMount(v localvolume.Volume) bool {
	recorded := s.setup.Config.Nodes
	node := recorded[slices.IndexFunc(recorded, func(r clusterconfig.RecordedNode) bool { return r.Name == v.Node.Name })]
	mounts := xslices.Map(node.Spec.ExtraMounts, func(m v1alpha1.Mount) string { return m.ContainerPath })
	return localvolume.HostMounts(mounts).Overlap(v.Dir)
}

// archiveKey is a volume's key in saver.archives.
func archiveKey(v localvolume.Volume) string { return v.Node.Name + ":" + v.Dir }

// copyVolume archives a volume to a temporary file.
func (s *saver) copyVolume(ctx context.Context, v localvolume.Volume) error {
	archive, err := host.Scratch(s.CacheDir)
	if err != nil {
		return err
	}
	s.archivesMu.Lock()
	s.archives[archiveKey(v)] = archive
	s.archivesMu.Unlock()
	if s.content.VolumeData {
		return v.Archive(ctx, archive)
	}
	return v.ArchiveEmpty(ctx, archive)
}

func (s *saver) packVolumes(ctx context.Context) error {
	for _, v := range s.volumes {
		blob, err := s.packArchive(ctx, s.archives[archiveKey(v)])
		if err != nil {
			return err
		}
		s.content.Volumes = append(s.content.Volumes, snapshotfmt.Volume{Blob: blob, Node: v.Node.Name, Path: v.Dir})
	}
	return nil
}

// packArchive compresses an archive into a layer, and closes it to free the disk space early.
func (s *saver) packArchive(ctx context.Context, archive *os.File) (snapshotfmt.Blob, error) {
	defer archive.Close()
	stop := context.AfterFunc(ctx, func() { archive.Close() })
	defer stop()
	return s.draft.Add(func(w io.Writer) error {
		if _, err := archive.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := io.Copy(w, archive)
		return err
	})
}
