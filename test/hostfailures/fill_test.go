package hostfailures_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// filler returns the path of the file that fills the engine's disk.
func filler(r *harness.Room) string { return filepath.Join(r.Path("data"), "rest") }

// fillData fills the engine's disk until only the given number of bytes is free.
func fillData(r *harness.Room, leave int64) {
	ginkgo.GinkgoHelper()
	f, err := os.Create(filler(r))
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer f.Close()
	for fill := freeData(r) - leave; fill > 0; {
		err := unix.Fallocate(int(f.Fd()), 0, 0, fill)
		if err == nil {
			return
		}
		// Another process has used up the space in the meantime.
		gomega.Expect(errors.Is(err, unix.ENOSPC)).To(gomega.BeTrue(), "%v", err)
		fill = min(freeData(r)-leave, fill-1<<20)
	}
}

// freeData returns the number of free bytes on the engine's disk.
func freeData(r *harness.Room) int64 {
	ginkgo.GinkgoHelper()
	var fs unix.Statfs_t
	gomega.Expect(unix.Statfs(r.Path("data"), &fs)).To(gomega.Succeed())
	return int64(fs.Bavail) * fs.Bsize
}

// emptyData frees the space that fillData used.
func emptyData(r *harness.Room) {
	ginkgo.GinkgoHelper()
	gomega.Expect(os.Remove(filler(r))).To(gomega.Succeed())
}

// smallDisk returns a directory on a tmpfs of the given size.
func smallDisk(bytes int64) string {
	ginkgo.GinkgoHelper()
	if os.Geteuid() != 0 {
		ginkgo.Skip("mounting a tmpfs requires root")
	}
	dir := ginkgo.GinkgoT().TempDir()
	gomega.Expect(unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", bytes))).To(gomega.Succeed())
	ginkgo.DeferCleanup(func() error { return unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}
