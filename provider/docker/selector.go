package docker

import (
	"github.com/docker/docker/api/types/filters"

	"github.com/kluster-project/kluster/provider"
)

// labelFilter converts sel to Docker label filters.
func labelFilter(sel provider.Selector) filters.Args {
	args := filters.NewArgs()
	for name, value := range sel {
		if value == "" {
			args.Add("label", name)
		} else {
			args.Add("label", name+"="+value)
		}
	}
	return args
}
