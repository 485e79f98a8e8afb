package docker

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/manual"
	"github.com/kluster-project/kluster/provider"
)

// examine implements provider.Abilities.Examine. It checks the host's systemd and firewall settings
// that Podman depends on. For Docker, it checks nothing.
func (p *Provider) examine(ctx context.Context, host provider.Host) []provider.Finding {
	if p.traits.restartUnit == "" {
		return nil
	}
	return []provider.Finding{processLimit(host, os.DirFS("/sys/fs/cgroup"), os.Geteuid()), afterReboot(ctx, host, p.traits.restartUnit), firewall(ctx, host)}
}

// minTasks is the lowest recommended systemd TasksMax, enough for a few nodes and their pods.
const minTasks = 8192

const notVisible = "not checked: the engine's host is not visible"

// processLimit checks TasksMax of the nodes' systemd slice. Nodes have no PID limit of their own.
func processLimit(host provider.Host, cgroups fs.FS, uid int) provider.Finding {
	f := provider.Finding{Name: "process limit", Found: notVisible}
	if !host.SharesFiles {
		return f
	}
	dir, slice := "", "machine.slice"
	if host.Rootless {
		dir, slice = "user.slice/", fmt.Sprintf("user-%d.slice", uid)
	}
	if host.CgroupVersion == 1 {
		dir = "pids/" + dir
	}
	text, _ := fs.ReadFile(cgroups, dir+slice+"/pids.max") // a missing slice limits nothing
	limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
	f.Found = "none"
	if err != nil {
		return f
	}
	f.Found = fmt.Sprintf("%d in %s", limit, slice)
	if limit < minTasks {
		f.Advice = "raise it: sudo systemctl set-property " + slice + " TasksMax=infinity"
	}
	return f
}

// afterReboot checks whether the given systemd unit will start the nodes after a host reboot.
func afterReboot(ctx context.Context, host provider.Host, unit string) provider.Finding {
	f := provider.Finding{Name: "after a reboot", Found: "clusters start again"}
	switch {
	case !host.SharesFiles:
		f.Found = notVisible + "; clusters need " + unit
	case outputOf(ctx, systemctl(host.Rootless, "is-enabled", unit)...) != "enabled":
		f.Found = "clusters stay stopped"
		f.Advice = "use kluster start, or run: " + strings.Join(systemctl(host.Rootless, "enable", unit), " ")
	case host.Rootless && outputOf(ctx, "loginctl", "show-user", strconv.Itoa(os.Geteuid()), "--property=Linger") != "Linger=yes":
		f.Found, f.Advice = "clusters run only while you are logged in", "run: loginctl enable-linger"
	}
	return f
}

// firewall checks whether the iptables FORWARD policy is DROP, as Docker sets it. That blocks pod
// traffic under Podman, whose own rules accept only container IPs and not pod IPs.
func firewall(ctx context.Context, host provider.Host) provider.Finding {
	const accept = "-A FORWARD -i podman+ -j ACCEPT"
	f := provider.Finding{Name: "firewall", Found: "no known conflict"}
	if !host.SharesFiles {
		f.Found = notVisible
	} else if rules := outputOf(ctx, "iptables", "-S", "FORWARD"); !host.Rootless && strings.Contains(rules, "-P FORWARD DROP") && !strings.Contains(rules, accept) {
		f.Found = "iptables drops traffic between pods"
		f.Advice = `set firewall_driver = "iptables" in containers.conf, and run: iptables ` + accept + "; see " + manual.Link(manual.PodmanFirewall)
	}
	return f
}

func outputOf(ctx context.Context, args ...string) string {
	out, _ := exec.CommandContext(ctx, args[0], args[1:]...).Output() // callers treat a failure as "no"
	return strings.TrimSpace(string(out))
}
