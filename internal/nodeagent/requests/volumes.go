package requests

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

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// todoDir has a file for each volume that a reset has yet to restore.
const todoDir = "/var/lib/kubelet/kluster-reset"

// notVolumes are the other directories that a provisioner's root can have.
var notVolumes = []string{"lost+found", ".kluster-restore"}

func (n *Node) volumes(_ context.Context, r agentapi.ListVolumes) ([]agentapi.Volume, error) {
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
// The fingerprints stay empty if a file vanishes meanwhile.
func (n *Node) measure(v agentapi.Volume) agentapi.Volume {
	root, isComplete := n.path(v.Dir), true
	all, withoutLogs := sha256.New(), sha256.New()
	_ = filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		var stat unix.Stat_t
		if err != nil || unix.Lstat(file, &stat) != nil {
			isComplete = false
			return nil
		}
		fmt.Fprintln(all, file, stat.Ino, stat.Size, stat.Ctim)
		switch {
		case entry.IsDir(): // a new log changes its directory
			fmt.Fprintln(withoutLogs, file)
		case !entry.Type().IsRegular() || !isLog(strings.TrimPrefix(file, root), file):
			fmt.Fprintln(withoutLogs, file, stat.Ino, stat.Size, stat.Ctim)
		}
		if file != root {
			v.Files++
			v.Bytes += stat.Blocks * 512
		}
		return nil
	})
	if isComplete {
		v.Fingerprint = hex.EncodeToString(all.Sum(nil))
		v.WithoutLogs = hex.EncodeToString(withoutLogs.Sum(nil))
	}
	var disk unix.Statfs_t
	if unix.Statfs(root, &disk) == nil && disk.Type == unix.TMPFS_MAGIC {
		if isMount, _ := mountinfo.Mounted(root); isMount {
			v.TmpfsSize = int64(disk.Blocks) * disk.Bsize
		}
	}
	return v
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

func (n *Node) addTodo(_ context.Context, names []string) error {
	var errs []error
	for _, name := range names {
		errs = append(errs, files.Write(n.path(todoDir, name), nil, 0o600))
	}
	return errors.Join(errs...)
}

func (n *Node) dropTodo(_ context.Context, names []string) error {
	var errs []error
	for _, name := range names {
		errs = append(errs, files.Remove(n.path(todoDir, name)))
	}
	return errors.Join(errs...)
}
