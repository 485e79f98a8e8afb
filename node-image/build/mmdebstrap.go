package build

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/failure"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// mmdebstrap writes a Debian root file system to the tar file out. It is the fallback for when
// the Debian base image cannot be pulled.
func (d *fetcher) mmdebstrap(ctx context.Context, r nodeimage.Root, packages []string, out string) error {
	if err := d.checkMmdebstrap(ctx); err != nil {
		return err
	}
	env := d.r.Env
	if env.Keyring == "" {
		var err error
		if env.Keyring, err = writeDebianKeyring(); err != nil {
			return fmt.Errorf("writing Debian's archive keys: %w", err)
		}
		defer os.Remove(env.Keyring)
	}
	mirrors, err := env.Mirrors(ctx, r.Suite)
	if err != nil {
		return err
	}
	if len(mirrors) == 0 {
		mirrors = defaultMirrors(env.Keyring, r.Suite)
	}
	args := []string{
		"--format=tar", "--variant=" + r.Variant, "--architectures=" + d.r.Arch,
		"--include=" + strings.Join(packages, ","),
		"--keyring=" + env.Keyring, "--skip=check/signed-by", // skip this check because it needs gpg
	}
	if !r.Extracted() || r.Name == nodeimage.BuilderRoot { // binaries will run in this file system
		args = append(args, "--hook-dir="+mergedUsr)
	}
	for _, o := range nodeimage.AptOptions(ctx) {
		args = append(args, "--aptopt="+o)
	}
	args = append(append(args, r.Suite, out), mirrors...)
	cmd := exec.CommandContext(ctx, d.r.Env.Mmdebstrap, args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", sourceDate), "LC_ALL=C", "TMPDIR="+rootsDir(out))
	cmd.SysProcAttr = cache.OwnMounts(ctx)
	err = nodeimage.RunCommand(ctx, cmd, debianArchive)
	if err != nil && strings.Contains(err.Error(), "NO_PUBKEY") {
		return failure.With(err, failure.Hint("the Debian mirror uses an unknown signing key: check the host's apt sources, or upgrade kluster"))
	}
	return err
}

// checkMmdebstrap returns an error if mmdebstrap cannot run on the host.
func (d *fetcher) checkMmdebstrap(ctx context.Context) error {
	const action = "installing Debian packages without the Debian base image"
	if d.opts.Offline {
		return &nodeimage.HostError{Reason: "offline mode forbids " + action, Remedy: offlineHint}
	}
	if err := requireLinux(action); err != nil {
		return err
	}
	if _, err := exec.LookPath(d.r.Env.Mmdebstrap); err != nil {
		return &nodeimage.HostError{Reason: action + " requires mmdebstrap", Remedy: "install the mmdebstrap package; alternatively, " + prebuiltHint}
	}
	// Installing a package runs its binaries, so the host must be able to run the target
	// architecture.
	if d.r.Arch != runtime.GOARCH && exec.CommandContext(ctx, "arch-test", d.r.Arch).Run() != nil {
		return &nodeimage.HostError{
			Reason: "the host cannot run " + d.r.Arch + " binaries",
			Remedy: "install the qemu-user-static, binfmt-support and arch-test packages, and start the binfmt-support service",
		}
	}
	return nil
}

// sharedTemp is a temporary directory that other users can access. apt and a rootless mmdebstrap
// need this, because they run as other users.
const sharedTemp = "/var/tmp"

// writeDebianKeyring writes the embedded archive keys to a temporary file that apt can read.
func writeDebianKeyring() (string, error) {
	armored, err := fs.ReadFile(configs.Keys(), "debian.asc")
	if err != nil {
		return "", err
	}
	keys, err := nodeimage.Dearmor(string(armored))
	if err != nil {
		return "", err
	}
	f, err := os.CreateTemp(sharedTemp, "kluster-debian-*.gpg")
	if err != nil {
		return "", err
	}
	_, err = f.Write(keys)
	if err = errors.Join(err, f.Chmod(0o644), f.Close()); err != nil {
		os.Remove(f.Name())
	}
	return f.Name(), err
}

// defaultMirrors returns the apt sources to use if the host has no Debian mirrors. They are
// mmdebstrap's defaults plus signed-by, which stops older versions from using the host's keyring.
func defaultMirrors(keyring, suite string) []string {
	deb := "deb [signed-by=" + keyring + "] "
	return []string{
		deb + "http://deb.debian.org/debian " + suite + " main",
		deb + "http://deb.debian.org/debian " + suite + "-updates main",
		deb + "http://deb.debian.org/debian-security " + suite + "-security main",
	}
}

// rootsDir returns the directory in which mmdebstrap unpacks packages.
func rootsDir(out string) string {
	if os.Geteuid() != 0 {
		return sharedTemp
	}
	return filepath.Dir(out)
}

// mergedUsr is the directory of the mmdebstrap hooks that make /bin and similar directories
// symlinks into /usr. Without the hooks, apt installs usrmerge, which pulls in all of perl (47 MB).
const mergedUsr = "/usr/share/mmdebstrap/hooks/merged-usr"
