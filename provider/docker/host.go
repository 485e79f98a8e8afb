package docker

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/system"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Host implements provider.Provider.
func (p *Provider) Host(ctx context.Context) (provider.Host, error) {
	version, err := p.version(ctx)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return provider.Host{}, fmt.Errorf("getting Docker version: %w", explain(err))
	}
	if name := engineName(version); strings.HasPrefix(name, podman) {
		return provider.Host{}, failure.With(fmt.Errorf("%w: %s is not supported: it cannot create a container before its network exists", provider.ErrUnavailable, name),
			failure.Hint("select a Docker daemon with DOCKER_HOST or docker context use"))
	}
	info, err := p.info(ctx)
	if err != nil {
		return provider.Host{}, fmt.Errorf("getting Docker system info: %w", explain(err))
	}
	shared, err := p.shared(ctx)
	if err != nil {
		return provider.Host{}, err
	}
	missing, _ := p.missing(ctx) // fails until Docker has an image to probe with
	cgroups, _ := strconv.Atoi(info.CgroupVersion)
	free := int64(0)
	if shared.files {
		free = freeBytes(info.DockerRootDir)
	}
	return provider.Host{
		Engine:         engineName(version) + " " + version.Version,
		APIVersion:     p.api.ClientVersion(),
		SharesKernel:   shared.kernel,
		SharesFiles:    shared.files,
		Local:          p.endpoint.local(),
		Endpoint:       p.endpoint.address(),
		Kernel:         info.KernelVersion,
		Arch:           goArch(cmp.Or(version.Arch, info.Architecture)),
		CPUs:           info.NCPU,
		Memory:         info.MemTotal,
		CgroupVersion:  cgroups,
		StorageDriver:  info.Driver,
		DataRoot:       info.DockerRootDir,
		DataFree:       free,
		MissingCgroups: missingCgroups(info),
		Rootless:       isRootless(info),
		MissingCaps:    slices.Clone(missing),
		ProxyEnv:       p.proxies,
		HubMirrors:     hubMirrors(info),
		AddressPools:   addressPools(info.DefaultAddressPools),
		Prune:          "docker image prune",
		PruneNetworks:  "docker network rm NAME",
	}, nil
}

func missingCgroups(info system.Info) []string {
	var out []string
	for _, c := range []struct {
		name  string
		given bool
	}{{"cpu", info.CPUShares}, {"memory", info.MemoryLimit}, {"pids", info.PidsLimit}} {
		if !c.given {
			out = append(out, c.name)
		}
	}
	return out
}

func hubMirrors(info system.Info) []string {
	if info.RegistryConfig == nil {
		return nil
	}
	return slices.Clone(info.RegistryConfig.Mirrors)
}

func addressPools(pools []system.NetworkAddressPool) []netip.Prefix {
	var out []netip.Prefix
	for _, pool := range pools {
		if p, err := netip.ParsePrefix(pool.Base); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// podman identifies Podman: its Docker-compatible API reports a component name with this prefix.
const podman = "Podman"

// engineName returns the engine's product name, distinguishing Podman from Docker.
func engineName(v types.Version) string {
	for _, c := range v.Components {
		if strings.HasPrefix(c.Name, podman) {
			return c.Name
		}
	}
	return "Docker Engine"
}

func isRootless(info system.Info) bool {
	return slices.ContainsFunc(info.SecurityOptions, func(option string) bool {
		return slices.Contains(strings.Split(option, ","), "name=rootless")
	})
}

// goArch converts a uname architecture to its GOARCH name.
func goArch(arch string) string {
	return cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[arch], arch)
}
