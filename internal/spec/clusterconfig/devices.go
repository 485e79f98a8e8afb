package clusterconfig

import (
	"path"
	"slices"
	"strings"

	"tags.cncf.io/container-device-interface/pkg/parser"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// devicesFromFlags adds the devices of --device to every node.
func (w *rawConfig) devicesFromFlags(names []string, p *problems) {
	names = devices(names, func(int) string { return "--device" }, p)
	for i := range w.Nodes {
		w.Nodes[i].Devices = slices.Concat(w.Nodes[i].Devices, names)
	}
}

// devices returns the valid device names, without duplicates.
func devices(names []string, field func(int) string, p *problems) (valid []string) {
	for i, name := range names {
		switch clean := path.Clean(name); {
		case parser.IsQualifiedName(name):
			valid = append(valid, name)
		case strings.HasPrefix(clean, "/dev/") && !strings.Contains(clean, ":"):
			valid = append(valid, clean)
		default:
			p.add(field(i), "use a path in /dev without colons, or a CDI name such as nvidia.com/gpu=all", "invalid device %q", shorten(name))
		}
	}
	return xslices.Distinct(valid)
}
