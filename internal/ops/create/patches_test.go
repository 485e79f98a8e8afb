package create

import (
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestOnlyWhatTheUserCanCorrectIsRefused(t *testing.T) {
	const (
		misspelled = "{kind: KubeletConfiguration, maxPod: 1}"
		mistyped   = "{kind: KubeletConfiguration, maxPods: '1'}"
	)
	for name, test := range map[string]struct {
		origin clusterconfig.Origin
		patch  string
		want   int
	}{
		"a misspelled key":                {clusterconfig.Given, misspelled, failure.CodeUsage},
		"a wrong type":                    {clusterconfig.Given, mistyped, failure.CodeUsage},
		"a misspelled key in a kind file": {clusterconfig.KindFile, misspelled, failure.CodeOK},
		"a wrong type in a kind file":     {clusterconfig.KindFile, mistyped, failure.CodeUsage},
		"a stored configuration":          {clusterconfig.Stored, misspelled, failure.CodeOK},
	} {
		t.Run(name, func(t *testing.T) {
			opt := wanted(t, "c", 1)
			opt.Config.Origin = test.origin
			opt.Config.Patches.Kubeadm = []string{test.patch}

			err := Check(t.Context(), clustertest.Env(t, clustertest.Engine(t)), opt)
			if got := failure.Code(err); got != test.want {
				t.Errorf("got status %d and error %v, want status %d", got, err, test.want)
			}
		})
	}
}
