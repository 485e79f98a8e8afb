package docker

import (
	"context"
	"regexp"
	"strings"

	"github.com/docker/docker/api/types/system"
)

// memorySettings says how to give each kind of VM more memory. The first row applies that matches the
// engine's product, operating system, host name and kernel, and then the client's operating system.
var memorySettings = []struct {
	engine *regexp.Regexp
	advice string
}{
	{regexp.MustCompile(`microsoft-standard`), `raise "memory" in .wslconfig, and run: wsl --shutdown`},
	{regexp.MustCompile(`Docker Desktop`), "raise the memory limit in Docker Desktop's Settings > Resources"},
	{regexp.MustCompile(`OrbStack`), "raise the memory limit in OrbStack's settings"},
	{regexp.MustCompile(`rancher-desktop`), "raise the memory in Rancher Desktop's Preferences > Virtual Machine"},
	{regexp.MustCompile(`\|colima`), "give Colima more memory, such as 4 GiB: colima stop && colima start --memory 4"},
	{regexp.MustCompile(`^Podman.*\|darwin$`), "give the VM more memory, such as 4 GiB: podman machine stop && podman machine set --memory 4096 && podman machine start"},
}

// moreMemory returns the advice for an engine that has too little memory.
func moreMemory(goos, product string, info system.Info) string {
	engine := strings.Join([]string{product, info.OperatingSystem, info.Name, info.KernelVersion, goos}, "|")
	for _, s := range memorySettings {
		if s.engine.MatchString(engine) {
			return s.advice
		}
	}
	return "add memory to the container engine's host or VM"
}

// isSnap reports whether the engine is Ubuntu's Docker snap.
func (p *Provider) isSnap(ctx context.Context) bool {
	info, err := p.info(ctx)
	return err == nil && strings.HasPrefix(info.DockerRootDir, "/var/snap/")
}
