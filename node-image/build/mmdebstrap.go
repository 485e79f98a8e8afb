package build

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

func (b *builder) mmdebstrap(ctx context.Context, r nodeimage.Root, packages []string, out string) error {
	if _, err := exec.LookPath(b.r.Env.Mmdebstrap); err != nil {
		return &nodeimage.HostError{Reason: "mmdebstrap is not installed", Remedy: "install the package mmdebstrap"}
	}
	if _, err := os.Stat(b.r.Env.Keyring); err != nil {
		return &nodeimage.HostError{Reason: "the keys of Debian's archive are missing: " + err.Error(), Remedy: "install the package debian-archive-keyring"}
	}
	if err := runsHere(ctx, b.r.Arch); err != nil {
		return err
	}
	mirrors, err := b.r.Env.Mirrors(ctx, r.Suite)
	if err != nil {
		return err
	}
	args := []string{
		"--format=tar", "--variant=" + r.Variant, "--architectures=" + b.r.Arch,
		"--include=" + strings.Join(packages, ","),
	}
	if !r.Extracted() || r.Name == nodeimage.BuilderRoot { // programs run in these
		args = append(args, "--hook-dir="+mergedUsr)
	}
	for _, o := range nodeimage.AptOptions(ctx) {
		args = append(args, "--aptopt="+o)
	}
	args = append(append(args, r.Suite, out), mirrors...)
	cmd := exec.CommandContext(ctx, b.r.Env.Mmdebstrap, args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", sourceDate), "LC_ALL=C", "TMPDIR="+rootsDir(out))
	cmd.SysProcAttr = cache.OwnMounts(ctx)
	return nodeimage.RunCommand(ctx, cmd, debianArchive)
}

// runsHere refuses an architecture whose programs this machine cannot run, as packages do
// when they are installed.
func runsHere(ctx context.Context, arch string) error {
	if arch == runtime.GOARCH || exec.CommandContext(ctx, "arch-test", arch).Run() == nil {
		return nil
	}
	return &nodeimage.HostError{Reason: "this machine does not run programs for " + arch, Remedy: "install the packages qemu-user-static, binfmt-support and arch-test, and start the service binfmt-support"}
}

// rootsDir is where mmdebstrap unpacks packages. Without root it works as another user, who
// may not pass through the folders of this one.
func rootsDir(out string) string {
	if os.Geteuid() != 0 {
		return "/var/tmp"
	}
	return filepath.Dir(out)
}

// mergedUsr are mmdebstrap's own hooks that make /bin and the like links into
// /usr from the start. Without them apt satisfies that with the package usrmerge,
// which brings all of perl (47 MB).
const mergedUsr = "/usr/share/mmdebstrap/hooks/merged-usr"
