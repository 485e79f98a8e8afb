// Package localvolume lists, freezes, archives and restores the directories in which kluster's
// storage provisioners keep volumes. Snapshots and checkpoints both use it.
package localvolume

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Volume is a directory on a node that holds a PersistentVolume, a CSI snapshot or an emptyDir volume.
type Volume struct {
	Node cluster.Node
	Dir  string
	// Pod is set for an emptyDir volume.
	Pod types.UID
}

// TarCommand creates reproducible archives: the same files always yield the same bytes.
const TarCommand = `tar --create --blocking-factor=128 --sort=name --numeric-owner --xattrs --format=posix ` +
	`--sparse --sparse-version=0.0 ` + // later format versions put the PID in file names
	`--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime`

//go:embed volume.sh
var volumeScript string

// Roots returns the directories that hold the volumes.
func Roots() []string { return slices.Sorted(maps.Keys(snapshotfmt.Provisioners)) }

// Dirs returns the directories of the listed volumes, without those of emptyDir volumes.
func Dirs(listed []agentapi.Volume) []string {
	var dirs []string
	for _, v := range listed {
		if v.Pod == "" {
			dirs = append(dirs, v.Dir)
		}
	}
	return dirs
}

// List returns the volume directories of a running node.
func List(ctx context.Context, n cluster.Node) ([]string, error) {
	reply, err := agentclient.Call(ctx, n, agentapi.StepVolumes.With(agentapi.ListVolumes{Roots: Roots()}))
	return Dirs(reply.Volumes), err
}

// Archive writes the volume as a tar archive relative to "/". It does not compress it, because pods
// are frozen while it runs.
func (v Volume) Archive(ctx context.Context, w io.Writer) error {
	return v.call(ctx, "copying", provider.Command{Args: []string{"archive", v.Dir}, Stdout: w})
}

// ArchiveEmpty is like Archive, but omits the volume's data.
func (v Volume) ArchiveEmpty(ctx context.Context, w io.Writer) error {
	data := snapshotfmt.Provisioners[path.Dir(v.Dir)]
	return v.call(ctx, "copying", provider.Command{Args: []string{"archive_without", v.Dir, data}, Stdout: w})
}

// ArchiveInNode is like Archive, but writes to a file in the volume's node that only root can read.
func (v Volume) ArchiveInNode(ctx context.Context, file string) error {
	return v.call(ctx, "copying", provider.Command{Args: []string{"archive_to", v.Dir, file}})
}

// Restore replaces the volume with an archive. It leaves the volume unchanged if the archive is
// incomplete.
func (v Volume) Restore(ctx context.Context, archive io.Reader) error {
	return v.call(ctx, "restoring", provider.Command{Args: []string{"restore", v.Dir}, Stdin: archive, Bulk: true})
}

// RestoreInNode is like Restore, but reads a file in the volume's node.
func (v Volume) RestoreInNode(ctx context.Context, file string) error {
	return v.call(ctx, "restoring", provider.Command{Args: []string{"restore_from", v.Dir, file}})
}

func script() string { return "create_tar() { " + TarCommand + ` "$@"; }` + "\n" + volumeScript }

func (v Volume) call(ctx context.Context, doing string, cmd provider.Command) error {
	if err := v.Node.Script(ctx, script(), cmd); err != nil {
		return fmt.Errorf("%s volume %s on %s: %w", doing, v.Dir, v.Node.Name, err)
	}
	return nil
}
