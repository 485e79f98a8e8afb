package logs

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/provider"
)

// Loadable returns the images that pods cannot pull, although the container engine has them.
func Loadable(ctx context.Context, p provider.Provider, causes []diagnose.Cause) []string {
	images := xslices.Distinct(xslices.Map(causes, func(c diagnose.Cause) string { return c.Image }))
	return xslices.Filter(images, func(image string) bool {
		if image == "" || p.Abilities().HostCluster != nil {
			return false
		}
		_, err := p.Image(ctx, image)
		return err == nil
	})
}
