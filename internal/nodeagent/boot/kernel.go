package boot

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
)

// Linux is the Kernel of a real node.
type Linux struct{}

// Mount calls mount(2).
func (Linux) Mount(source, target, fstype string, flags uintptr, data string) error {
	if err := unix.Mount(source, target, fstype, flags, data); err != nil {
		return fmt.Errorf("mounting %s on %s: %w", source, target, err)
	}
	return nil
}

// Unmount calls umount(2).
func (Linux) Unmount(target string) error {
	if err := unix.Unmount(target, 0); err != nil {
		return fmt.Errorf("unmounting %s: %w", target, err)
	}
	return nil
}

// FilesystemType returns f_type from statfs(2).
func (Linux) FilesystemType(path string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, fmt.Errorf("getting the file system type of %s: %w", path, err)
	}
	return st.Type, nil
}

// MaxOpenFiles returns the hard RLIMIT_NOFILE.
func (Linux) MaxOpenFiles() (uint64, error) {
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)
	return limit.Max, err
}

// DefaultRoute returns the node's default route.
func (Linux) DefaultRoute() (hostnet.Route, error) { return hostnet.DefaultRoute() }

// LinkSubnets returns the IPv4 subnets that each interface reaches without a gateway.
func (Linux) LinkSubnets() (map[string][]netip.Prefix, error) { return hostnet.LinkSubnets() }

// Output runs a command and returns its stdout.
func (Linux) Output(ctx context.Context, stdin, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("running %s: %w: %s", name, err, strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), nil
}
