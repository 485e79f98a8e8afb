package boot

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// linkExtraBinaries gives the node those binaries of a daemon's packages that depend on the version, and
// removes the others, as a package manager does. It leaves the user's files alone.
func linkExtraBinaries(m *Machine, daemon cri.Supervisor, versions cri.Versions) error {
	const binDir, packagedDir = "/usr/local/bin", "/opt/kluster/programs/"
	main, _ := os.Readlink(m.path(path.Join(binDir, daemon.VersionCommand[0]))) // the user's build is not a symlink

	for _, name := range cri.AllExtraBinaries(daemon.Product) {
		link, packaged := path.Join(binDir, name), path.Join(path.Dir(main), name)
		isWanted := slices.Contains(versions.ExtraBinaries(daemon.Product), name)
		target, _ := os.Readlink(m.path(link))

		var err error
		switch {
		case !isWanted && strings.Contains(target, packagedDir):
			// If the link was renamed over a deleted file of the node image, fuse-overlayfs shows that file again.
			err = errors.Join(m.remove(link), m.remove(link))
		case isWanted && !m.exists(link) && m.exists(packaged):
			err = os.Symlink(packaged, m.path(link))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
