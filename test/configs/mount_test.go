package configs_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// mountTable is the file that lists the mounts visible to a process.
const mountTable = "/proc/self/mountinfo"

// sharedFolder creates a directory on a shared mount. If the host's mount is private, it
// bind-mounts the directory as shared until the spec ends, which requires root.
func sharedFolder(path string) need {
	return func(ctx context.Context, k *harness.Kluster) string {
		if why := folder(path)(ctx, k); why != "" || peers(path) != "" {
			return why
		}
		if os.Geteuid() != 0 {
			return path + " is on a private mount of the host, and only root can make it a shared one"
		}
		if err := syscall.Mount(path, path, "", syscall.MS_BIND|syscall.MS_REC, ""); err != nil {
			return fmt.Sprintf("%s cannot be mounted on itself: %v", path, err)
		}
		DeferCleanup(syscall.Unmount, path, 0)
		if err := syscall.Mount("", path, "", syscall.MS_SHARED, ""); err != nil {
			return fmt.Sprintf("the mount on %s cannot be made a shared one: %v", path, err)
		}
		return ""
	}
}

// peers returns the peer group ID of the host mount that contains path, or "" if the mount is
// private.
func peers(path string) string {
	GinkgoHelper()
	text, err := os.ReadFile(mountTable)
	Expect(err).NotTo(HaveOccurred())
	for _, tag := range propagation(string(text), path) {
		if group, ok := strings.CutPrefix(tag, "shared:"); ok {
			return group
		}
	}
	return ""
}

// propagation finds the mount that contains path and returns its propagation tags from mountinfo,
// such as "shared:1" or "master:2". A private mount has no tags.
func propagation(mountinfo, path string) []string {
	var tags []string
	longest := -1
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		end := slices.Index(fields, "-")
		if end < 6 || !below(path, fields[4]) || len(fields[4]) < longest {
			continue // if two mounts share a mount point, the later one wins
		}
		longest, tags = len(fields[4]), fields[6:end]
	}
	return tags
}

func below(path, dir string) bool {
	return dir == "/" || path == dir || strings.HasPrefix(path, dir+"/")
}

// propagates checks the propagation between a mount in a node and its host directory: "master"
// receives mounts from the host, and "shared" also sends them.
func propagates(node, inNode, onHost, tie string) check {
	return check{fmt.Sprintf("%s in %s mounts host path %s with propagation tag %s", inNode, node, onHost, tie), func(ctx SpecContext, c *made) {
		text := c.MustExec(ctx, c.node(node), "cat", mountTable)
		Expect(propagation(text, inNode)).To(ContainElement(tie+":"+peers(onHost)), text)
	}}
}
