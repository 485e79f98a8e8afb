package cli

import (
	"fmt"
	"os"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/provider"
)

// RealDeps returns the production dependencies, which use the host and its container engine.
func RealDeps() command.Deps {
	return command.Deps{
		Connect:     setup.Connect,
		Env:         realEnv,
		FreeSubnets: addrplan.FreeSubnets,
		Config:      setup.Config,
		Reach:       (*download.Client).Reach,
		IsCutOff:    (*download.Client).IsCutOff,
		CacheDir:    setup.CacheDir,
	}
}

func realEnv(p provider.Provider, r status.Reporter) (*cluster.Env, error) {
	cache, err := setup.CacheDir()
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("locating the kluster binary: %w", err)
	}
	return cluster.New(p, cluster.Options{Reporter: r, CacheDir: cache, Images: setup.Images(), Binary: self, LookupEnv: os.LookupEnv}), nil
}
