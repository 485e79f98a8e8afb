package docker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/kluster-project/kluster/provider"
)

// Host implements provider.Provider.
func (p *Provider) Host(ctx context.Context) (provider.Host, error) {
	engine, err := p.details(ctx)
	if err == nil {
		err = ctx.Err() // the details may be cached
	}
	if err != nil {
		return provider.Host{}, fmt.Errorf("getting the version of %s: %w", p.traits.product, explain(err))
	}
	info, err := p.info(ctx)
	if err != nil {
		return provider.Host{}, fmt.Errorf("getting the engine's system info: %w", explain(err))
	}
	shared, err := p.shared(ctx)
	if err != nil {
		return provider.Host{}, err
	}
	missing, _ := p.missing(ctx) // best effort: the capability probe may need a local image
	cgroups, _ := strconv.Atoi(info.CgroupVersion)
	free := int64(0)
	if shared.files {
		free = freeBytes(info.DockerRootDir)
	}
	return provider.Host{
		Engine:             p.traits.product + " " + engine.version,
		APIVersion:         p.api.ClientVersion(),
		SharesKernel:       shared.kernel,
		SharesFiles:        shared.files,
		Local:              p.endpoint.local(),
		Endpoint:           p.endpoint.address(),
		Kernel:             info.KernelVersion,
		Arch:               goArch(cmp.Or(engine.arch, info.Architecture)),
		CPUs:               info.NCPU,
		Memory:             info.MemTotal,
		MoreMemory:         moreMemory(runtime.GOOS, p.traits.product, info),
		CgroupVersion:      cgroups,
		StorageDriver:      info.Driver,
		DataRoot:           info.DockerRootDir,
		DataFree:           free,
		MissingCgroups:     slices.Clone(engine.missingCgroups),
		LowestPort:         p.lowestPort(info, shared),
		Rootless:           isRootless(info),
		MissingCaps:        slices.Clone(missing),
		LimitsCaps:         p.limitsCaps(),
		ProxyEnv:           p.proxies,
		PullProxyEnv:       pullProxies(info),
		HubMirrors:         hubMirrors(info),
		LoopbackNeedsTLS:   p.traits.listsInsecure && loopbackNeedsTLS(info),
		InsecureRegistries: insecureRegistries(info),
		AddressPools:       addressPools(info.DefaultAddressPools),
		Prune:              p.traits.command + " image prune",
		PruneNetworks:      p.traits.command + " network rm NAME",
	}, nil
}

// details holds the engine information that Docker and Podman report through different APIs.
type details struct {
	version        string
	arch           string // empty if system.Info has it
	missingCgroups []string
}

func (p *Provider) findDetails(ctx context.Context) (details, error) {
	if p.traits.libpodInfo {
		return p.libpodDetails(ctx)
	}
	version, err := p.api.ServerVersion(ctx)
	if err != nil {
		return details{}, err
	}
	info, err := p.info(ctx)
	has := map[string]bool{"cpu": info.CPUShares, "memory": info.MemoryLimit, "pids": info.PidsLimit}
	return details{version.Version, version.Arch, missingCgroups(func(name string) bool { return has[name] })}, err
}

func missingCgroups(has func(controller string) bool) []string {
	return slices.DeleteFunc([]string{"cpu", "memory", "pids"}, has)
}

// lowestPort returns the lowest port that the engine can publish, or 0 if no limit is known.
func (p *Provider) lowestPort(info system.Info, shared sharing) int {
	if !p.traits.bindsAsUser || !isRootless(info) || !shared.files {
		return 0
	}
	port, _ := strconv.Atoi(strings.TrimSpace(string(readProc("sys/net/ipv4/ip_unprivileged_port_start"))))
	return port
}

func pullProxies(info system.Info) map[string]string {
	env := map[string]string{"HTTP_PROXY": info.HTTPProxy, "HTTPS_PROXY": info.HTTPSProxy, "NO_PROXY": info.NoProxy}
	maps.DeleteFunc(env, func(_, value string) bool { return value == "" || strings.Contains(value, "xxxxx@") })
	return env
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

func isRootless(info system.Info) bool {
	return slices.ContainsFunc(info.SecurityOptions, func(option string) bool {
		return slices.Contains(strings.Split(option, ","), "name=rootless")
	})
}

// goArch converts a uname architecture to its GOARCH name.
func goArch(arch string) string {
	return cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[arch], arch)
}
