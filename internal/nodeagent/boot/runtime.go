package boot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
	"github.com/kluster-project/kluster/internal/nodeagent/store"
	"github.com/kluster-project/kluster/internal/nodeagent/userconf"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// configureRuntime writes the container runtime's config and enables its systemd units.
func configureRuntime(ctx context.Context, m *Machine) error {
	runtime, err := cri.Get(m.Node.Runtime)
	if err != nil {
		return err
	}

	versions := installedVersions(ctx, m, runtime.Supervisor)
	if err := edits.Restore(m.Root, edits.Generated(m.Root)); err != nil {
		return err
	}
	if err := generateConfig(ctx, m, runtime, versions); err != nil {
		return err
	}

	if err := setUnitLimits(m, cri.Choice{Runtime: runtime, Versions: versions}); err != nil {
		return err
	}
	if err := linkExtraBinaries(m, runtime.Supervisor, versions); err != nil {
		return err
	}
	if err := configureMirrors(m, runtime); err != nil {
		return err
	}
	return enableUnits(m, runtime)
}

// installedVersions asks the binary, because a swap or the user may have replaced it. A binary that
// reports no version is configured like the default one.
func installedVersions(ctx context.Context, m *Machine, daemon cri.Supervisor) cri.Versions {
	output, err := m.Kernel.Output(ctx, "", daemon.VersionCommand[0], daemon.VersionCommand[1:]...)
	if err != nil {
		m.Log.Warn("cannot get the version of the container runtime", "error", err)
	}
	return cri.Versions{daemon.Product: cri.FindVersion(output)}
}

func generateConfig(ctx context.Context, m *Machine, runtime cri.Runtime, versions cri.Versions) error {
	settings, err := runtimeSettings(ctx, m, runtime)
	if err != nil {
		return err
	}
	settings.Versions = versions
	rendered, err := runtime.Configure(settings)
	if err != nil {
		return fmt.Errorf("rendering the configuration of %s: %w", runtime.Name, err)
	}
	if err := validatePatched(ctx, m, runtime.Patchable, rendered); err != nil {
		return err
	}
	for _, f := range rendered {
		if err := m.writeUnlessEdited(f.Path, string(f.Data), os.FileMode(f.Mode)); err != nil {
			return err
		}
	}
	if err := pointCrictlAt(m, runtime); err != nil {
		return err
	}
	if err := writeDockerNeeds(m, runtime, settings); err != nil {
		return err
	}
	return writeNeeds(m, runtime, settings)
}

// writeDockerNeeds makes Docker Engine's unit add kluster's settings to the user's.
func writeDockerNeeds(m *Machine, runtime cri.Runtime, settings cri.Settings) error {
	if !slices.Contains(runtime.Units, cri.DockerUnit) {
		return nil
	}
	if err := m.write(userconf.DockerNeedsFile, string(encode.JSON(cri.NeedsOfDocker(settings))), 0o644); err != nil {
		return err
	}
	return m.write(unitDir+cri.DockerUnit+".d/00-kluster-config.conf", userconf.DockerDropIn, 0o644)
}

// writeNeeds makes containerd's unit add kluster's settings to the user's. Docker Engine uses that unit too,
// without them.
func writeNeeds(m *Machine, runtime cri.Runtime, settings cri.Settings) error {
	const dropIn = unitDir + "containerd.service.d/00-kluster-config.conf"
	if runtime.Needs == nil {
		return errors.Join(m.remove(dropIn), m.remove(userconf.NeedsFile))
	}

	needs, err := runtime.Needs(settings)
	if err != nil {
		return err
	}
	if err := m.write(userconf.NeedsFile, string(encode.JSON(needs)), 0o644); err != nil {
		return err
	}
	return m.write(dropIn, userconf.DropIn, 0o644)
}

// validatePatched asks the runtime, because otherwise systemd would restart it until the node times out.
func validatePatched(ctx context.Context, m *Machine, config cri.Patchable, rendered []nodespec.File) error {
	command := config.ValidateCommand
	if command == nil || !config.IsPatched(m.Node) {
		return nil
	}

	file, _ := xslices.Find(rendered, func(f nodespec.File) bool { return f.Path == config.File })
	if _, err := m.Kernel.Output(ctx, string(file.Data), command[0], command[1:]...); err != nil {
		return fmt.Errorf("%s rejects %s: %w", config.Owner, config.Field, err)
	}
	return nil
}

func runtimeSettings(ctx context.Context, m *Machine, runtime cri.Runtime) (cri.Settings, error) {
	if err := tryOverlay(m, runtime.StateDir); err != nil {
		return cri.Settings{}, fmt.Errorf("preloaded images need overlayfs, which does not work on the container engine's storage (%s): %w", runtime.StateDir, err)
	}
	settings := cri.Settings{
		CgroupDriver: m.cgroupDriver(),
		ForcesOCI:    cri.ForcesOCI(m.Node),
		PauseImage:   m.Node.PauseImage,
		RestrictOOM:  m.restricted(),
		NoHugetlb:    !ocishim.HasHugetlb(m.Root),
		LacksCaps:    m.lacksCapabilities(),
		Untuned:      m.Node.KubeadmDefaults,
	}
	settings.Patches, settings.JSONPatches = runtime.Patchable.Of(m.Node)
	var err error
	if settings.Bridge, err = dockerNetwork(m); err != nil {
		return settings, err
	}
	if settings.OCI, err = ociRuntimes(m, runtime); err != nil {
		return settings, err
	}
	settings.SnapshotStore = store.OfSnapshot(m.path("/"), runtime)
	if settings.Store, err = storeInPlace(m, runtime); err != nil {
		return settings, err
	}
	if m.hasProductFiles() {
		settings.Hook = productHook
	}
	settings.BaseSpec, err = baseSpec(ctx, m, runtime.DefaultSpecCommand, settings.Hook)
	return settings, err
}

// ociRuntimes returns the OCI runtimes installed on the node, with the default first. If the node
// is configured with a sandboxed runtime such as gVisor, the default is still runc.
func ociRuntimes(m *Machine, runtime cri.Runtime) ([]cri.OCI, error) {
	first, err := cri.GetOCI(m.Node.OCIRuntime)
	if err != nil {
		return nil, err
	}
	if m.Node.OCIRuntime != "" && !m.exists(first.Binary) {
		return nil, fmt.Errorf("OCI runtime %s is not installed in the node image (%s not found)", first.Name, first.Binary)
	}
	if first.Sandbox != nil {
		first = cri.AllOCI()[0]
	}
	added, err := addedRuntimes(m)
	if err != nil {
		return nil, err
	}
	all := []cri.OCI{first}
	for _, o := range append(cri.AllOCI(), added...) {
		if o != first && runtime.Runs(o) && m.exists(o.Binary) {
			all = append(all, o)
		}
	}
	return all, nil
}

// addedRuntimes returns the runtimes that "kluster component add" installed.
func addedRuntimes(m *Machine) (added []cri.OCI, err error) {
	if !m.exists(nodespec.ReplacedFile) {
		return nil, nil
	}
	var replaced nodespec.Replaced
	err = files.ReadJSON(m.path(nodespec.ReplacedFile), &replaced)
	for _, r := range replaced.Components {
		if r.Handler != "" {
			added = append(added, cri.AddedOCI(r.Name, r.Handler))
		}
	}
	return added, err
}

// storeInPlace returns the directory of preloaded images if the runtime can read it directly. It
// returns "" otherwise, and also if the directory is on FUSE, where using it can deadlock.
func storeInPlace(m *Machine, runtime cri.Runtime) (string, error) {
	dir := store.Dir(runtime)
	if !runtime.Store.InPlace || !m.exists(dir) {
		return "", nil
	}
	kind, err := m.Kernel.FilesystemType(m.path(dir))
	if err != nil || kind == unix.FUSE_SUPER_MAGIC {
		return "", err
	}
	return dir, nil
}

// debianOverlay is a file that exists only if the kernel has Debian's patch for mounting overlayfs
// in a user namespace. That patch is unreliable.
const debianOverlay = "/sys/module/overlay/parameters/permit_mounts_in_userns"

// tryOverlay checks that overlayfs can be mounted on dir's file system. It creates dir if
// necessary.
func tryOverlay(m *Machine, dir string) error {
	if m.inUserNamespace() && m.exists(debianOverlay) {
		return errors.New("this kernel's overlayfs is not stable in a user namespace")
	}
	if err := os.MkdirAll(m.path(dir), 0o711); err != nil {
		return fmt.Errorf("creating %s: %w", dir, err)
	}
	top, err := os.MkdirTemp(m.path(dir), ".overlay-test-")
	if err != nil {
		return fmt.Errorf("creating an overlayfs test directory: %w", err)
	}
	defer os.RemoveAll(top)
	for _, name := range []string{"lower", "upper", "work", "merged"} {
		if err := os.Mkdir(filepath.Join(top, name), 0o755); err != nil {
			return err
		}
	}
	options := fmt.Sprintf("lowerdir=%[1]s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work", top)
	merged := filepath.Join(top, "merged")
	if err := m.Kernel.Mount("overlay", merged, "overlay", 0, options); err != nil {
		return err
	}
	return m.Kernel.Unmount(merged)
}
