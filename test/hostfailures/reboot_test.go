package hostfailures_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// reboot simulates a hard reset of the isolated host. It kills Docker, containerd, the shims and
// all containers at once, and discards mounts, network interfaces, firewall rules, cgroups and
// in-memory files. It then starts the host again, without Docker.
func reboot(ctx context.Context, r *harness.Room) {
	ginkgo.GinkgoHelper()
	hang(ctx, r, func() {}, func() {})
}

// powerCut is like reboot, but also discards unsynced writes to the engine's disk. The engine must
// have a dedicated disk.
func powerCut(ctx context.Context, r *harness.Room) {
	ginkgo.GinkgoHelper()
	gomega.Expect(r.Disk).NotTo(gomega.BeEmpty(), "the simulated host needs its own disk")
	cut := func() { gomega.Expect(shutdown(r.Path("data"))).To(gomega.Succeed()) }
	hang(ctx, r, cut, func() {
		// Retry, because the kernel releases the isolated host's mounts only after its processes
		// exit.
		gomega.Eventually(ctx, func() error { return unix.Unmount(r.Path("data"), 0) }).
			WithTimeout(harness.EndTime).Should(gomega.Succeed())
		r.Mount(ctx)
	})
}

// hang kills all processes at once and then restarts the isolated host. It calls the first callback
// before the kill, and the second while nothing is running.
func hang(ctx context.Context, r *harness.Room, before, meanwhile func()) {
	ginkgo.GinkgoHelper()
	list, err := r.API.ContainerList(ctx, container.ListOptions{All: true})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	before()
	r.End()
	meanwhile()
	for _, name := range inMemory {
		gomega.Expect(os.RemoveAll(r.Path(name))).To(gomega.Succeed())
	}
	for _, c := range list {
		removeCgroups(ctx, c.ID)
	}
	r.Open(ctx)
}

// inMemory lists the engine's files that a real host keeps in /run.
var inMemory = []string{"exec", "pid", "sock"}

// cgroupRoot is the host's cgroup mount point.
const cgroupRoot = "/sys/fs/cgroup"

// removeCgroups removes the cgroups of a container whose processes have exited.
func removeCgroups(ctx context.Context, id string) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, func() error {
		var found []string
		err := filepath.WalkDir(cgroupRoot, func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil // somebody else's, that has just gone
			}
			if err == nil && d.IsDir() && strings.Contains(path, id) {
				found = append(found, path)
			}
			return err
		})
		for _, path := range slices.Backward(found) { // children first
			err = errors.Join(err, os.Remove(path))
		}
		return err
	}).WithTimeout(10*time.Second).Should(gomega.Succeed(), "the cgroups of a container that was killed")
}

// ext4Shutdown is the ioctl that shuts down an ext4 or XFS file system; see ioctl_ext4(2).
const ext4Shutdown = 0x8004587d

// noLogFlush is the shutdown flag that discards all data that is not yet on disk.
const noLogFlush = 2

// shutdown stops a file system as a power failure would, losing all unsynced data.
func shutdown(dir string) (err error) {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return unix.IoctlSetPointerInt(int(f.Fd()), ext4Shutdown, noLogFlush)
}

// syncDisk flushes pending writes to the engine's disk, as the kernel would within 30 seconds.
func syncDisk(r *harness.Room) {
	ginkgo.GinkgoHelper()
	f, err := os.Open(r.Path("data"))
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer f.Close()
	gomega.Expect(unix.Syncfs(int(f.Fd()))).To(gomega.Succeed())
}
