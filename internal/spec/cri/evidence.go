package cri

import (
	"fmt"
	"slices"
)

// KubeletUnit is the systemd unit of a node's kubelet.
const KubeletUnit = "kubelet.service"

// All returns the runtimes that current Kubernetes versions support, the default first.
func All() []Runtime { return slices.Clone(table) }

// LogUnits returns the systemd units to collect logs from, for the kubelet and the given runtimes.
func LogUnits(runtimes ...Runtime) []string {
	units := []string{KubeletUnit}
	for _, r := range runtimes {
		for _, unit := range r.LogUnits {
			if !slices.Contains(units, unit) {
				units = append(units, unit)
			}
		}
	}
	return units
}

// ConfigPaths returns the paths of the runtime's configuration files on a node.
func (r Runtime) ConfigPaths() ([]string, error) {
	files, err := r.Configure(Settings{})
	if err != nil {
		return nil, fmt.Errorf("listing %s configuration files: %w", r.Name, err)
	}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	return paths, nil
}
