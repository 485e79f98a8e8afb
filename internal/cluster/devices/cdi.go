package devices

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"tags.cncf.io/container-device-interface/pkg/cdi"
	specs "tags.cncf.io/container-device-interface/specs-go"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// hostFiles is the node directory under which CDI libraries and hooks are mounted. Mounting them at
// the same paths as on the host could hide the node's own files.
const hostFiles = "/opt/kluster/host"

// CDIDirs returns the directories that hold the host's CDI specs.
func CDIDirs() []string {
	if dirs := os.Getenv("KLUSTER_CDI_DIRS"); dirs != "" {
		return filepath.SplitList(dirs)
	}
	return cdi.DefaultSpecDirs
}

// addCDI adds CDI devices, along with CDI specs for the node. Docker's own CDI support is not
// enough, because the runtime inside the node needs the specs to pass the devices on to pods.
func (s *Set) addCDI(names, dirs []string) error {
	if len(names) == 0 {
		return nil
	}
	cache, err := cdi.NewCache(cdi.WithSpecDirs(dirs...), cdi.WithAutoRefresh(false))
	if err != nil {
		return fmt.Errorf("reading CDI specs: %w", err)
	}
	var used []*cdi.Spec
	for _, name := range names {
		device := cache.GetDevice(name)
		if device == nil {
			return unknownCDI(name, cache)
		}
		used = append(used, device.GetSpec())
		s.offer(device.GetSpec().Kind, name)
	}
	for _, spec := range xslices.Distinct(used) {
		if err := s.addSpec(*spec.Spec, names); err != nil {
			return fmt.Errorf("CDI spec %s: %w", spec.GetPath(), err)
		}
	}
	return nil
}

func unknownCDI(name string, cache *cdi.Cache) error {
	hint := failure.Hint("install its spec in %s; for NVIDIA GPUs, use nvidia-ctk cdi generate", strings.Join(cache.GetSpecDirectories(), " or "))
	if known := cache.ListDevices(); len(known) > 0 {
		hint = failure.Hint("choose one of: %s", strings.Join(known, ", "))
	}
	return failure.With(errors.Join(fmt.Errorf("unknown CDI device %q", name), cache.Refresh()), hint) // Refresh reports invalid specs
}

// offer adds a CDI device to the extended resource for its CDI kind, such as "nvidia.com/gpu".
func (s *Set) offer(kind, name string) {
	at := slices.IndexFunc(s.Resources, func(r nodespec.DeviceResource) bool { return r.Name == kind })
	if at < 0 {
		at, s.Resources = len(s.Resources), append(s.Resources, nodespec.DeviceResource{Name: kind})
	}
	s.Resources[at].CDI = append(s.Resources[at].CDI, name)
}

// addSpec adds a copy of a CDI spec to the node's files, keeping only the named devices.
func (s *Set) addSpec(spec specs.Spec, names []string) error {
	spec.Devices = xslices.Filter(spec.Devices, func(d specs.Device) bool { return slices.Contains(names, spec.Kind+"="+d.Name) })
	for _, edits := range append(xslices.Map(spec.Devices, func(d specs.Device) specs.ContainerEdits { return d.ContainerEdits }), spec.ContainerEdits) {
		if err := s.addEdits(edits); err != nil {
			return err
		}
	}
	s.Files = append(s.Files, nodespec.File{Path: fmt.Sprintf("/etc/cdi/kluster-%d.json", len(s.Files)), Mode: 0o644, Data: encode.Indented(spec)})
	return nil
}

// addEdits adds the devices, mounts and hooks in a CDI spec's containerEdits. It rewrites the host
// paths of the mounts and hooks to their paths in the node.
func (s *Set) addEdits(edits specs.ContainerEdits) error {
	if len(edits.NetDevices) > 0 {
		return errors.New("network devices cannot be passed to nodes")
	}
	for _, node := range edits.DeviceNodes {
		file := cmp.Or(node.HostPath, node.Path)
		if err := checkDevice(file); err != nil {
			return err
		}
		s.Paths = append(s.Paths, file)
	}
	var errs []error
	for _, m := range edits.Mounts {
		if path.IsAbs(m.HostPath) { // otherwise it names a file system, such as tmpfs
			errs = append(errs, s.mount(&m.HostPath, slices.Contains(m.Options, "ro")))
		}
	}
	for _, hook := range edits.Hooks {
		errs = append(errs, s.mount(&hook.Path, true))
	}
	return errors.Join(errs...)
}

func (s *Set) mount(file *string, readOnly bool) error {
	if _, err := os.Stat(*file); err != nil {
		return failure.With(err, failure.Hint("if the device driver was updated, regenerate its CDI spec"))
	}
	m := provider.Mount{HostPath: *file, Path: path.Join(hostFiles, "rw", *file), ReadOnly: readOnly}
	if readOnly {
		m.Path = path.Join(hostFiles, "ro", *file)
	}
	s.Mounts, *file = append(s.Mounts, m), m.Path
	return nil
}
