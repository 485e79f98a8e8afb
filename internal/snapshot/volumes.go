package snapshot

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// volume is a node directory to be saved as a layer.
type volume struct {
	node    cluster.Member
	path    string
	archive *os.File
}

// ListDirs is a script that lists the subdirectories of its arguments, one per local volume.
const ListDirs = `for dir; do [ ! -d "$dir" ] || find "$dir" -mindepth 1 -maxdepth 1 -type d ! -name lost+found | sort; done`

// findVolumes finds the local volumes. It skips volumes inside the user's host mounts, which a
// restore must not overwrite.
func (s *saver) findVolumes(ctx context.Context) error {
	for _, n := range s.running {
		var out strings.Builder
		if err := s.RunScript(ctx, n.ID, ListDirs, provider.Command{Args: slices.Sorted(maps.Keys(snapshotfmt.Provisioners)), Stdout: &out}); err != nil {
			return fmt.Errorf("listing volumes on %s: %w", n.Name, err)
		}
		recorded := s.setup.Config.Nodes
		mounts := recorded[slices.IndexFunc(recorded, func(r clusterconfig.RecordedNode) bool { return r.Name == n.Name })].Spec.ExtraMounts
		for line := range strings.Lines(out.String()) {
			dir := strings.TrimSuffix(line, "\n")
			if slices.ContainsFunc(mounts, func(m v1alpha1.Mount) bool { return cluster.Within(dir, m.ContainerPath) }) {
				s.Reporter.Note("skipping volume %s on %s: it is mounted from the host", dir, n.Name)
				continue
			}
			s.volumes = append(s.volumes, &volume{node: n, path: dir})
		}
	}
	return nil
}

// TarCommand creates reproducible archives: the same files always yield the same bytes.
const TarCommand = `tar --create --blocking-factor=128 --sort=name --numeric-owner --xattrs --format=posix ` +
	`--sparse --sparse-version=0.0 ` + // later format versions put the PID in file names
	`--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime`

// ExtractCommand extracts an archive from TarCommand. The container engine's copy API is not used,
// because it does not preserve sparse files.
const ExtractCommand = `tar --extract --numeric-owner --same-owner --preserve-permissions --delay-directory-restore ` +
	`--xattrs --xattrs-include='*' --xattrs-exclude=security.selinux --warning=no-timestamp --no-unquote`

// copyVolume archives a volume. It skips compression, because pods are frozen while it runs.
func (s *saver) copyVolume(ctx context.Context, v *volume) (err error) {
	if v.archive, err = host.Scratch(s.CacheDir); err != nil {
		return err
	}
	script, args := TarCommand+` -C / "$@"`, []string{v.path[1:]}
	if !s.opt.Volumes {
		script += ` || [ $? = 1 ]` // status 1 means that a directory changed while it was read
		args = slices.Insert(args, 0, "--exclude="+path.Join(args[0], snapshotfmt.Provisioners[path.Dir(v.path)]))
	}
	if err := s.RunScript(ctx, v.node.ID, script, provider.Command{Args: args, Stdout: v.archive}); err != nil {
		return fmt.Errorf("copying %s from %s: %w", v.path, v.node.Name, err)
	}
	_, err = v.archive.Seek(0, io.SeekStart)
	return err
}

func (s *saver) packVolumes(ctx context.Context) error {
	for _, v := range s.volumes {
		stop := context.AfterFunc(ctx, func() { v.archive.Close() })
		blob, err := s.draft.Add(func(w io.Writer) error {
			_, err := io.Copy(w, v.archive)
			return err
		})
		stop()
		if err != nil {
			return err
		}
		v.archive.Close() // free the disk space early
		s.content.Volumes = append(s.content.Volumes, snapshotfmt.Volume{Blob: blob, Node: v.node.Name, Path: v.path})
	}
	return nil
}
