package create

import (
	"context"
	"errors"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
)

// isRefused has the flaws for which a configuration is refused. kind runs a file with an ignored setting,
// and the user cannot edit a stored one.
var isRefused = map[clusterconfig.Origin]map[kubeadm.Severity]bool{
	clusterconfig.Given:    {kubeadm.Ignored: true, kubeadm.Fatal: true},
	clusterconfig.KindFile: {kubeadm.Fatal: true},
}

// checkPatches refuses the patches that upstream's release would ignore or reject, and warns of the other
// flaws. version is "" if it is not known yet.
func checkPatches(ctx context.Context, b *provision.Batch, version string) error {
	var refused []string
	for _, flaw := range kubeadm.Review(b.Cfg, version) {
		if isRefused[b.Cfg.Origin][flaw.Severity] && runsReleases(ctx, b) {
			refused = append(refused, flaw.Text)
		} else {
			b.Reporter.Note("warning: %s", flaw.Text)
		}
	}
	if len(refused) == 0 {
		return nil
	}

	err := errors.New("invalid patch: " + strings.Join(refused, "\n"))
	return &cluster.InputError{Err: failure.With(err, failure.Hint("correct or remove it in the configuration's patches"))}
}
