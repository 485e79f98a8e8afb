package requests

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// configFiles saves, compares and repairs the files that agentapi.Config describes.
type configFiles struct{ *Node }

// storeDir has a directory for each checkpoint ID, with these entries.
const (
	storeDir = nodespec.CheckpointDir + "/config"
	copyDir  = "root"
	// completeFile exists once copyDir has all files.
	completeFile = "index"
	swapsFile    = "swaps"
	swapLine     = "swapped %s %s %s %s %s\n"
)

// configPatterns leave out credentials, because they are renewed: certificates, kubeconfigs and Calico's
// token.
var configPatterns = []string{
	manifestsDir, nodespec.KubeletDropIns,
	"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml", "/var/lib/kubelet/kubeadm-flags.env",
	"/etc/default/kubelet", "/etc/default/cri-docker", "/etc/crictl.yaml",
	"/etc/containerd", "/etc/crio", "/etc/containers", "/etc/docker", edits.SavedDir,
	"/etc/cni/net.d/*.conf", "/etc/cni/net.d/*.conflist", "/etc/cni/net.d/*.json",
}

// mirrorDirs are left out, because registry mirrors stay like the images that they serve.
var mirrorDirs = []string{"certs.d", "registries.conf.d"}

var unitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", wantsDir}

// checksums reads the configuration files under a directory that has the layout of a node.
func checksums(root string) agentapi.Checksums {
	tree := &Node{Root: root}
	tops := tree.glob(configPatterns...)
	units := slices.Concat(fixedUnits, runtimeUnits(), []string{"kluster-devices.service"})
	for _, dir := range unitDirs {
		for _, entry := range tree.glob(dir + "/*.service*") {
			if slices.Contains(units, strings.TrimSuffix(filepath.Base(entry), ".d")) {
				tops = append(tops, entry)
			}
		}
	}
	sums := agentapi.Checksums{}
	for _, top := range tops {
		// A file that vanishes meanwhile counts as missing.
		_ = filepath.WalkDir(root+top, func(file string, entry fs.DirEntry, err error) error {
			switch name := strings.TrimPrefix(file, root); {
			case err != nil:
			case entry.IsDir() && slices.Contains(mirrorDirs, entry.Name()):
				return fs.SkipDir
			case entry.Type() == fs.ModeSymlink:
				sums[name], _ = os.Readlink(file)
			case entry.Type().IsRegular():
				data, _ := os.ReadFile(file)
				sums[name] = digestOf(data)
			}
			return nil
		})
	}
	return sums
}

func (c configFiles) copyOf(id string) string { return c.path(storeDir, id, copyDir) }

func (c configFiles) savedIDs() []string {
	return xslices.Filter(c.names(storeDir), func(id string) bool { return c.exists(storeDir, id, completeFile) })
}

func (c configFiles) inspect() agentapi.Config {
	config := agentapi.Config{Current: checksums(c.Root), Saved: map[string]agentapi.SavedConfig{}}
	for _, id := range c.savedIDs() {
		saved := agentapi.SavedConfig{Files: checksums(c.copyOf(id))}
		for line := range strings.Lines(c.text(storeDir, id, swapsFile)) {
			var s agentapi.Swap
			if _, err := fmt.Sscanf(line, swapLine, new(string), &s.From.CRI, &s.From.OCI, &s.To.CRI, &s.To.OCI); err == nil {
				saved.Swaps = append(saved.Swaps, s)
			}
		}
		config.Saved[id] = saved
	}
	return config
}

func (c configFiles) save(_ context.Context, id string) error {
	if err := os.MkdirAll(c.copyOf(id), 0o700); err != nil {
		return err
	}
	if err := mirror(c.Root, c.copyOf(id), slices.Collect(maps.Keys(checksums(c.Root)))...); err != nil {
		return err
	}
	return os.WriteFile(c.path(storeDir, id, completeFile), nil, 0o600)
}

func (c configFiles) keep(_ context.Context, paths []string) error {
	for _, id := range c.savedIDs() {
		if err := mirror(c.Root, c.copyOf(id), paths...); err != nil {
			return err
		}
	}
	return nil
}

func (c configFiles) repair(ctx context.Context, r agentapi.RepairConfig) error {
	if len(r.Paths) > 0 {
		if err := mirror(c.copyOf(r.ID), c.Root, r.Paths...); err != nil {
			return err
		}
		if err := c.systemctl(ctx, "daemon-reload"); err != nil {
			return err
		}
	}
	return c.restartUnits(ctx)
}

func (c configFiles) followSwap(r agentapi.FollowSwap) error {
	config := c.inspect()
	for id := range config.Saved {
		if err := c.followFiles(c.copyOf(id), r.Before.Compare(config.Current), r); err != nil {
			return err
		}
		if err := boot.PointKubeletAt(c.copyOf(id), r.To.CRI); err != nil {
			return err
		}
		lines := c.text(storeDir, id, swapsFile) + "\n" + fmt.Sprintf(swapLine, id, r.From.CRI, r.From.OCI, r.To.CRI, r.To.OCI)
		if err := files.Write(c.path(storeDir, id, swapsFile), []byte(lines), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// followFiles repeats a swap in a saved copy. The copy keeps its own edits, and gets none of the node's,
// because a reset must undo those that are newer than the checkpoint.
func (c configFiles) followFiles(copyRoot string, changed []agentapi.File, r agentapi.FollowSwap) error {
	if err := edits.Restore(copyRoot, r.Generated); err != nil {
		return err
	}

	generated := edits.Generated(c.Root)
	paths := xslices.Map(changed, func(f agentapi.File) string { return f.Path })
	for path, digest := range generated {
		if r.Generated[path] != digest { // the node's file is the same if it has kept an edit
			paths = append(paths, path)
		}
	}

	for _, path := range xslices.Distinct(paths) {
		// A swap only edits the kubelet's files, so they may also have changes that a reset must undo.
		if filepath.Dir(path) == "/var/lib/kubelet" || strings.HasPrefix(path, edits.SavedDir) {
			continue
		}
		from := c.Root
		if generated[path] != "" {
			if edits.IsEdited(copyRoot, path, r.Generated) {
				continue
			}
			from += edits.WrittenDir
		}
		if err := mirror(from, copyRoot, path); err != nil {
			return err
		}
	}
	return nil
}

// mirror makes files under one root equal to those under another, which includes removing them.
func mirror(fromRoot, toRoot string, paths ...string) error {
	for _, file := range paths {
		if err := files.Mirror(fromRoot+file, toRoot+file); err != nil {
			return err
		}
	}
	return nil
}
