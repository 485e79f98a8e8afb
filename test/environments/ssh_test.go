package environments_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// overSSH creates a user who reaches the engine through an SSH server that stops with the spec. The
// user has another network namespace, so the engine's loopback ports are out of reach, as on a remote host.
func overSSH(ctx SpecContext, e *harness.Engine) place {
	const sshd = "/usr/sbin/sshd"
	if _, err := os.Stat(sshd); err != nil {
		Skip("openssh-server is not installed")
	}
	u := makeUser(ctx, e)
	u.root(ctx, "usermod", "--password", "*", u.name) // without one, as useradd leaves it, the account is locked
	listener := onDefaultNetwork(ctx, e)
	at := listener.Addr().(*net.TCPAddr)
	Expect(listener.Close()).To(Succeed())

	keys := GinkgoT().TempDir()
	for _, name := range []string{"host", "id_ed25519"} {
		u.root(ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(keys, name))
	}
	folder := filepath.Join(u.home, ".ssh")
	u.root(ctx, "install", "--directory", "--mode=700", "--owner="+u.name, folder)
	u.root(ctx, "install", "--mode=600", "--owner="+u.name, filepath.Join(keys, "id_ed25519"), folder)
	u.root(ctx, "install", "--mode=600", "--owner="+u.name, filepath.Join(keys, "id_ed25519.pub"), filepath.Join(folder, "authorized_keys"))
	known, err := os.ReadFile(filepath.Join(keys, "host.pub"))
	Expect(err).NotTo(HaveOccurred())
	Expect(os.WriteFile(filepath.Join(folder, "known_hosts"), fmt.Appendf(nil, "[%s]:%d %s", at.IP, at.Port, known), 0o644)).To(Succeed())

	Expect(os.MkdirAll("/run/sshd", 0o755)).To(Succeed())
	server := exec.Command(sshd, "-D", "-e", "-f", "/dev/null", "-h", filepath.Join(keys, "host"), "-o", "PidFile=none", //nolint:noctx // it is ended below
		"-o", "ListenAddress="+at.String())
	server.Stderr = GinkgoWriter
	Expect(server.Start()).To(Succeed())
	DeferCleanup(func() {
		Expect(server.Process.Kill()).To(Succeed())
		_ = server.Wait() // the error only says that the server was killed
	})
	Eventually(func() error {
		c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", at.String())
		if err == nil {
			c.Close()
		}
		return err
	}).WithContext(ctx).WithTimeout(time.Minute).Should(Succeed())
	u.engine = fmt.Sprintf("ssh://%s@%s", u.name, at)

	elsewhere, err := e.API.ContainerInspect(ctx, open(ctx, e, nil).name)
	Expect(err).NotTo(HaveOccurred())
	u.network = fmt.Sprintf("/proc/%d/ns/net", elsewhere.State.Pid)
	DeferCleanup(func(ctx SpecContext) {
		Eventually(u.forwards).WithContext(ctx).WithTimeout(time.Minute).Should(BeEmpty(), "a forward must end with its cluster")
	})
	return u
}

// forwards returns the IDs of the user's processes that forward an API server's port.
func (u user) forwards(ctx context.Context) []string {
	out, _ := exec.CommandContext(ctx, "pgrep", "--uid", u.name, "--full", "kluster forward").Output() // it fails if there are none
	return strings.Fields(string(out))
}

var _ = It("reaches the API of an SSH host only through SSH, also after a reboot", limit, func(ctx SpecContext) {
	e := harness.SpecEngine(ctx)
	u, name := overSSH(ctx, e).(user), harness.Name("ssh")
	DeferCleanup(harness.New().Delete, name)
	u.kluster(ctx, "create", "--name", name, "--nodes", "1")

	balancer, err := e.API.ContainerInspect(ctx, name+"-lb")
	Expect(err).NotTo(HaveOccurred())
	Expect(balancer.HostConfig.PortBindings).To(HaveEach(HaveEach(HaveField("HostIP", "127.0.0.1"))))

	forwards := u.forwards(ctx)
	Expect(forwards).To(HaveLen(1))
	u.root(ctx, "kill", "-KILL", forwards[0])
	Eventually(u.forwards).WithContext(ctx).Should(BeEmpty())
	u.kluster(ctx, "stop", name)
	u.kluster(ctx, "start", name)
	Expect(u.forwards(ctx)).To(HaveLen(1))
	Expect(u.kluster(ctx, "kubectl", "--cluster", name, "--", "get", "nodes")).To(ContainSubstring(" Ready "))
})
