package snapshots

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
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/provider"
)

// volume is a folder of a node on its way into a layer.
type volume struct {
	node    cluster.Member
	path    string
	archive *os.File
}

const listFolders = `for dir; do [ ! -d "$dir" ] || find "$dir" -mindepth 1 -maxdepth 1 -type d ! -name lost+found | sort; done`

// findVolumes leaves out those in a mount of the user's, where a restore must not write.
func (s *saving) findVolumes(ctx context.Context) error {
	for _, n := range s.running {
		var out strings.Builder
		if err := s.RunScript(ctx, n.ID, listFolders, provider.Command{Args: slices.Sorted(maps.Keys(snapshot.Provisioners)), Stdout: &out}); err != nil {
			return fmt.Errorf("listing the volumes of %s: %w", n.Name, err)
		}
		recorded := s.setup.Config.Nodes
		mounts := recorded[slices.IndexFunc(recorded, func(r config.RecordedNode) bool { return r.Name == n.Name })].Spec.ExtraMounts
		for line := range strings.Lines(out.String()) {
			folder := strings.TrimSuffix(line, "\n")
			if slices.ContainsFunc(mounts, func(m v1alpha1.Mount) bool { return cluster.Within(folder, m.ContainerPath) }) {
				s.Reporter.Note("%s of %s lies on the host, and is not saved", folder, n.Name)
				continue
			}
			s.volumes = append(s.volumes, &volume{node: n, path: folder})
		}
	}
	return nil
}

// tarCommand packs the same files into the same bytes, wherever and whenever it runs.
const tarCommand = `tar --create --blocking-factor=128 --sort=name --numeric-owner --xattrs --format=posix ` +
	`--sparse --sparse-version=0.0 ` + // later versions put the PID into file names
	`--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime`

// copyVolume does not compress, since pods wait meanwhile.
func (s *saving) copyVolume(ctx context.Context, v *volume) (err error) {
	if v.archive, err = host.Scratch(s.CacheDir); err != nil {
		return err
	}
	script, args := tarCommand+` -C / "$@"`, []string{v.path[1:]}
	if !s.opt.Volumes {
		script += ` || [ $? = 1 ]` // which says that a folder has changed meanwhile
		args = slices.Insert(args, 0, "--exclude="+path.Join(args[0], snapshot.Provisioners[path.Dir(v.path)]))
	}
	if err := s.RunScript(ctx, v.node.ID, script, provider.Command{Args: args, Stdout: v.archive}); err != nil {
		return fmt.Errorf("copying %s of %s: %w", v.path, v.node.Name, err)
	}
	_, err = v.archive.Seek(0, io.SeekStart)
	return err
}

func (s *saving) packVolumes(ctx context.Context) error {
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
		v.archive.Close() // frees the disk
		s.content.Volumes = append(s.content.Volumes, snapshot.Volume{Blob: blob, Node: v.node.Name, Path: v.path})
	}
	return nil
}
