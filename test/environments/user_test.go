package environments_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// user is a host user who can use the engine but has no other privileges.
type user struct {
	name, home, engine string
	// network, if set, is the file of the network namespace in which the user's commands run.
	network string
}

// newUser creates a user that is deleted when the spec ends.
func newUser(ctx SpecContext, e *harness.Engine) place { return makeUser(ctx, e) }

func makeUser(ctx SpecContext, e *harness.Engine) user {
	GinkgoHelper()
	if os.Geteuid() != 0 {
		Skip("only root can create a user")
	}
	group, err := exec.CommandContext(ctx, "stat", "--dereference", "--format=%g", e.Socket()).Output()
	Expect(err).NotTo(HaveOccurred())
	u := user{name: harness.Name("u"), engine: e.API.DaemonHost()}
	u.home = filepath.Join("/home", u.name)
	u.root(ctx, "useradd", "--create-home", "--home-dir", u.home, "--groups", string(group[:len(group)-1]), u.name)
	DeferCleanup(func(ctx SpecContext) { u.root(ctx, "userdel", "--remove", u.name) })
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	u.root(ctx, "install", bin, filepath.Join(u.home, "kluster"))
	return u
}

func (u user) root(ctx context.Context, name string, args ...string) {
	GinkgoHelper()
	said, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), string(said))
}

func (u user) kluster(ctx context.Context, args ...string) string {
	GinkgoHelper()
	line := append([]string{"runuser", "--login", u.name, "--command", `DOCKER_HOST=$0 exec ./kluster "$@"`, "--", u.engine}, args...)
	if u.network != "" {
		line = append([]string{"nsenter", "--net=" + u.network}, line...)
	}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stderr = GinkgoWriter
	out, err := cmd.Output()
	Expect(err).NotTo(HaveOccurred(), "kluster %v: %s", args, out)
	return string(out)
}
