package reset

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

const (
	// todoDir has a file for each volume that a reset has yet to restore.
	todoDir = "/var/lib/kubelet/kluster-reset"
	// seededFile is in the directory of a pod whose emptyDir volumes a reset has filled.
	seededFile = "kluster-seeded"
)

// notVolumes are the other directories that a provisioner's root can have.
var notVolumes = []string{"lost+found", ".kluster-restore"}

func (n *Node) volumes(r agentapi.ListVolumes) ([]agentapi.Volume, error) {
	var all []agentapi.Volume
	for _, root := range r.Roots {
		entries, err := os.ReadDir(n.path(root))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("listing volumes: %w", err)
		}
		for _, e := range entries {
			if e.IsDir() && !slices.Contains(notVolumes, e.Name()) {
				all = append(all, agentapi.Volume{Dir: filepath.Join(root, e.Name())})
			}
		}
	}
	for _, dir := range n.glob(agentapi.EmptyDir("*", "*")) {
		all = append(all, agentapi.Volume{Dir: dir, Pod: podOf(dir)})
	}
	if r.Measure {
		all = xslices.Map(all, n.measure)
	}
	return all, nil
}

func podOf(emptyDir string) types.UID {
	pod, _, _ := strings.Cut(strings.TrimPrefix(emptyDir, agentapi.PodsDir+"/"), "/")
	return types.UID(pod)
}

// measure reads only metadata. Unlike the modification time, no process can set a file's change time.
// The fingerprint stays empty if a file vanishes meanwhile.
func (n *Node) measure(v agentapi.Volume) agentapi.Volume {
	root, sum, isComplete := n.path(v.Dir), sha256.New(), true
	_ = filepath.WalkDir(root, func(file string, _ fs.DirEntry, err error) error {
		var stat unix.Stat_t
		if err != nil || unix.Lstat(file, &stat) != nil {
			isComplete = false
			return nil
		}
		fmt.Fprintln(sum, file, stat.Ino, stat.Size, stat.Ctim)
		if changed := time.Unix(stat.Ctim.Unix()); changed.After(v.Changed) {
			v.Changed = changed
		}
		if file != root {
			v.Files++
			v.Bytes += stat.Blocks * 512
		}
		return nil
	})
	if isComplete {
		v.Fingerprint = hex.EncodeToString(sum.Sum(nil))
	}
	var disk unix.Statfs_t
	if unix.Statfs(root, &disk) == nil && disk.Type == unix.TMPFS_MAGIC {
		if isMount, _ := mountinfo.Mounted(root); isMount {
			v.TmpfsSize = int64(disk.Blocks) * disk.Bsize
		}
	}
	return v
}

// seed relies on the kubelet, which never removes the data of a pod that it does not know, and keeps a
// directory or tmpfs that it finds when the pod starts.
func (n *Node) seed(ctx context.Context, all []agentapi.Seed) error {
	for _, s := range all {
		if err := n.seedOne(ctx, s); err != nil {
			return fmt.Errorf("restoring %s: %w", s.Dir, err)
		}
	}
	return nil
}

func (n *Node) seedOne(ctx context.Context, s agentapi.Seed) error {
	// An empty directory is not safe from the kubelet, so it gets an entry at once.
	dir, placeholder := n.path(s.Dir), n.path(s.Dir, ".kluster-restore")
	if err := os.MkdirAll(placeholder, 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(n.path(agentapi.PodsDir, string(podOf(s.Dir)), seededFile), nil, 0o600); err != nil {
		return err
	}
	if s.TmpfsSize > 0 {
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", s.TmpfsSize)); err != nil {
			return err
		}
	}
	_, err := n.Run(ctx, "tar", "--extract", "--numeric-owner", "--same-owner", "--preserve-permissions",
		"--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux", "-C", n.path("/"), "-f", n.path(s.Archive))
	return errors.Join(err, files.Remove(placeholder))
}

// unseed removes what an interrupted reset has seeded for pods that then never started.
func (n *Node) unseed(ctx context.Context, pods []types.UID) error {
	for _, pod := range pods {
		if !n.exists(agentapi.PodsDir, string(pod), seededFile) {
			continue
		}
		for _, dir := range n.glob(agentapi.EmptyDir(pod, "*")) {
			_ = unix.Unmount(n.path(dir), 0) // most are not a tmpfs
			if err := n.removeDirs(ctx, dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeDirs uses rm, because os.RemoveAll would enter a mounted file system.
func (n *Node) removeDirs(ctx context.Context, dirs ...string) error {
	args := []string{"rm", "-rf", "--one-file-system", "--"}
	for _, dir := range dirs {
		args = append(args, n.path(dir))
	}
	_, err := n.Run(ctx, args...)
	return err
}

func (n *Node) editTodo(add, drop []string) error {
	var errs []error
	for _, name := range add {
		errs = append(errs, files.Write(n.path(todoDir, name), nil, 0o600))
	}
	for _, name := range drop {
		errs = append(errs, files.Remove(n.path(todoDir, name)))
	}
	return errors.Join(errs...)
}
