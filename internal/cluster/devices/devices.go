// Package devices resolves device paths and CDI names to the host files that a node needs.
package devices

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Set holds the device files, mounts and configuration that expose host devices to a node's pods.
type Set struct {
	Paths     []string
	Mounts    []provider.Mount
	Files     []nodespec.File
	Resources []nodespec.DeviceResource
}

// IsCDI reports whether a requested device is a CDI name and not a path.
func IsCDI(device string) bool { return !path.IsAbs(device) }

// Resolve looks up the requested devices on the host. Each is either a device path or a CDI name
// defined by a spec in cdiDirs.
func Resolve(requested, cdiDirs []string) (s Set, err error) {
	for _, device := range slices.DeleteFunc(slices.Clone(requested), IsCDI) {
		if err := s.addPath(device); err != nil {
			return Set{}, failure.With(fmt.Errorf("device %s: %w", device, err), failure.Exit(failure.CodeUsage))
		}
	}
	if err := s.addCDI(xslices.Filter(requested, IsCDI), cdiDirs); err != nil {
		return Set{}, failure.With(err, failure.Exit(failure.CodeUsage))
	}
	s.Paths, s.Mounts = xslices.Distinct(s.Paths), xslices.Distinct(s.Mounts)
	s.Files = append(s.Files, nodespec.File{Path: nodespec.DevicesFile, Mode: 0o644, Data: encode.Indented(nodespec.Devices{Version: 1, Resources: s.Resources})})
	return s, nil
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_.]+`)

// addPath exposes a device file, or a directory of them, as one Kubernetes extended resource.
func (s *Set) addPath(device string) error {
	name := notInName.ReplaceAllString(strings.TrimPrefix(device, "/dev/"), "-")
	name = name[max(0, len(name)-validation.LabelValueMaxLength):] // links in /dev/disk/by-id can be longer
	resource := nodespec.DeviceResource{Name: "devices.kluster.dev/" + strings.Trim(name, "-_.")}
	if slices.ContainsFunc(s.Resources, func(r nodespec.DeviceResource) bool { return r.Name == resource.Name }) {
		return fmt.Errorf("another device has the same resource name, %s", resource.Name)
	}
	err := filepath.WalkDir(device, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && (entry.Type()&fs.ModeDevice != 0 || file == device && checkDevice(file) == nil) {
			resource.Paths = append(resource.Paths, file)
		}
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("not found on the host")
	case err == nil && len(resource.Paths) == 0:
		return errors.New("not a device file or a directory of device files")
	}
	s.Paths, s.Resources = append(s.Paths, resource.Paths...), append(s.Resources, resource)
	return err
}

func checkDevice(file string) error {
	info, err := os.Stat(file)
	if err == nil && info.Mode()&fs.ModeDevice == 0 {
		return fmt.Errorf("%s is not a device file", file)
	}
	return err
}
