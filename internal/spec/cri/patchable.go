package cri

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Patchable describes the configuration file of a runtime that the user can patch.
type Patchable struct {
	// Field is where the user writes the patches, such as "patches.docker".
	Field string
	// Owner names the software that reads the file.
	Owner string
	// File is the path in the node. The patches have the same format.
	File string
	// Of returns a node's merge patches and RFC 6902 patches.
	Of func(nodespec.Node) (merges, operations []string)
	// ValidateCommand fails if the configuration on stdin is invalid. It may be nil.
	ValidateCommand []string

	fixed []fixedSetting
}

// fixedSetting is a setting that kluster depends on. A patch may only repeat its value.
type fixedSetting struct {
	// key separates the names of nested tables with dots.
	key   string
	value any
	why   string
}

const preloadedThere = "the preloaded images are stored for that value"

// The patchable configuration files.
var (
	ContainerdConfig = Patchable{
		Field: "patches.containerd", Owner: "containerd", File: containerdConfig,
		Of: func(n nodespec.Node) ([]string, []string) { return n.RuntimePatches, n.RuntimeJSONPatches },
	}
	DockerConfig = Patchable{
		Field: "patches.docker", Owner: "Docker Engine", File: "/etc/docker/daemon.json",
		Of:              func(n nodespec.Node) ([]string, []string) { return n.DockerPatches, nil },
		ValidateCommand: []string{"dockerd", "--validate", "--config-file", "/dev/stdin"},
		fixed: []fixedSetting{
			{"data-root", dockerStorage, preloadedThere},
			{"storage-driver", "overlay2", preloadedThere},
			{"features.containerd-snapshotter", false, preloadedThere},
			{"userns-remap", "", preloadedThere},
			{"containerd", dockerContainerd, "Docker Engine uses the node's containerd"},
		},
	}
	CRIOConfig = Patchable{
		Field: "patches.crio", Owner: "CRI-O", File: "/etc/crio/crio.conf",
		Of:              func(n nodespec.Node) ([]string, []string) { return n.CRIOPatches, nil },
		ValidateCommand: []string{"crio", "--config", "/dev/stdin", "--config-dir", "", "config"},
		fixed: []fixedSetting{
			{"crio.root", crioStorage, preloadedThere},
			{"crio.runroot", crioRun, "kluster loads images through that directory"},
			{"crio.storage_driver", "overlay", preloadedThere},
			{"crio.api.listen", crioListen, "the kubelet connects to that socket"},
		},
	}
)

// Patchables returns all patchable configuration files.
func Patchables() []Patchable { return []Patchable{ContainerdConfig, DockerConfig, CRIOConfig} }

// IsPatched reports whether a node has patches for the file.
func (p Patchable) IsPatched(node nodespec.Node) bool {
	merges, operations := p.Of(node)
	return len(merges)+len(operations) > 0
}

// CheckFixed returns an error if a merge patch changes or removes a setting that kluster depends on.
func (p Patchable) CheckFixed(patch map[string]any) error {
	for _, setting := range p.fixed {
		if changes(patch, setting.key, setting.value) {
			return fmt.Errorf("%s must be %#v: %s", setting.key, setting.value, setting.why)
		}
	}
	return nil
}

func changes(patch map[string]any, key string, value any) bool {
	name, rest, isNested := strings.Cut(key, ".")
	patched, isSet := patch[name]
	if table, isTable := patched.(map[string]any); isTable && isNested {
		return changes(table, rest, value)
	}
	return isSet && (isNested || !reflect.DeepEqual(patched, value))
}
