package upstreamtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// slim holds the mmdebstrap arguments that imitate Debian's slim image. The resulting system starts
// no services, installs no documentation, keeps apt's lists compressed, and has no package cache.
var slim = []string{
	"--format=tar", "--variant=minbase", "--include=debian-archive-keyring,tzdata",
	"--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr", "--skip=chroot/policy-rc.d",
	`--customize-hook=cd "$1" && rm -rf usr/share/man/* usr/share/info/* usr/share/locale/* var/cache/apt/*.bin &&
		find usr/share/doc -type f ! -name copyright -delete &&
		printf '#!/bin/sh\nexit 101\n' >usr/sbin/policy-rc.d && chmod +x usr/sbin/policy-rc.d &&
		printf 'path-exclude /usr/share/%s/*\n' doc info locale man >etc/dpkg/dpkg.cfg.d/docker &&
		echo 'path-include /usr/share/doc/*/copyright' >>etc/dpkg/dpkg.cfg.d/docker &&
		echo 'Acquire::GzipIndexes "true";' >etc/apt/apt.conf.d/docker-gzip-indexes &&
		echo 'Dir::Cache::pkgcache ""; Dir::Cache::srcpkgcache "";' >etc/apt/apt.conf.d/docker-clean`,
}

// addBase publishes a substitute for the Debian base image that is used to assemble node images.
func (b *filler) addBase(ctx context.Context) error {
	x, err := b.beginRelease(ctx)
	if err != nil {
		return err
	}
	base, suite := x.R.Base, x.C.Roots[0].Suite
	err = b.publish(ctx, "debian", []any{base.Upstream, x.R.Arch, suite, slim}, func(store testbed.Store) error {
		dir, err := b.tempDir()
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		root := filepath.Join(dir, "root.tar")
		if err := bootstrap(ctx, x.R.Env, suite, x.R.Arch, root); err != nil {
			return err
		}
		layer, err := compress(root, stamp{})
		if err != nil {
			return err
		}
		return addImage(store, base.Upstream, &v1.ConfigFile{OS: "linux", Architecture: x.R.Arch, Config: v1.Config{Cmd: []string{"bash"}}}, layer)
	})
	if err != nil {
		return err
	}
	return b.pinImage(base)
}

// bootstrap writes a Debian root file system to a tar file. Like the source build, it uses
// kluster's copy of the Debian signing keys, because the host's keys may be too old.
func bootstrap(ctx context.Context, env nodeimage.Env, suite, arch, out string) error {
	armored, err := fs.ReadFile(env.Keys, "debian.asc")
	if err != nil {
		return err
	}
	keys, err := nodeimage.Dearmor(string(armored))
	if err != nil {
		return err
	}
	keyring, err := os.CreateTemp("/var/tmp", "testbed-*.gpg") // in /var/tmp because apt reads the file as another user
	if err != nil {
		return err
	}
	defer os.Remove(keyring.Name())
	_, err = keyring.Write(keys)
	if err := errors.Join(err, keyring.Chmod(0o644), keyring.Close()); err != nil {
		return err
	}
	mirrors, err := debianMirrors(ctx)
	if err != nil {
		return err
	}
	args := append(slices.Clone(slim), "--architectures="+arch, "--keyring="+keyring.Name(), "--skip=check/signed-by")
	for _, option := range nodeimage.AptOptions(ctx) {
		args = append(args, "--aptopt="+option)
	}
	source := fmt.Sprintf("deb [signed-by=%s] %s %s main", keyring.Name(), mirrors["debian"], suite)
	cmd := exec.CommandContext(ctx, env.Mmdebstrap, append(args, suite, out, source)...)
	cmd.SysProcAttr = cache.OwnMounts(ctx)
	return nodeimage.RunCommand(ctx, cmd, "Debian's archive")
}
