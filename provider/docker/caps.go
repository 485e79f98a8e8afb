package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"

	"github.com/kluster-project/kluster/provider"
)

const procDir = "/proc"

// readProc returns the content of a file in /proc, or nil if the file is unreadable. That happens
// on macOS and Windows, and for the files of a process that has exited.
func readProc(name string) []byte {
	data, _ := os.ReadFile(filepath.Join(procDir, name))
	return data
}

// processFile is like readProc for the file /proc/PID/name.
func processFile(pid int, name string) []byte { return readProc(strconv.Itoa(pid) + "/" + name) }

// findMissingCaps returns the capabilities that the daemon lacks. It reads them from /proc if it
// can. Otherwise it runs probe containers, but only on Docker before API 1.42, where a missing
// capability breaks --cap-add=ALL.
func (p *Provider) findMissingCaps(ctx context.Context) ([]string, error) {
	if pid := p.daemonPID(ctx); pid != 0 {
		missing, _ := parseMissing(processFile(pid, "status"), readProc("sys/kernel/cap_last_cap")) // on error, assume none
		return missing, nil
	}
	if p.limitsCaps() {
		return nil, nil
	}
	images, err := p.api.ImageList(ctx, image.ListOptions{})
	if err != nil {
		return nil, explain(err)
	}
	if len(images) == 0 {
		return nil, errors.New("no image available to probe Docker's capabilities")
	}
	p.removeOldProbes(ctx)
	wanted := []string{oftenMissing}
	for _, c := range capabilities[:oldCaps] {
		if !c.withheld && "CAP_"+c.name != oftenMissing {
			wanted = append(wanted, "CAP_"+c.name)
		}
	}
	return refusedCaps(wanted, func(caps []string) bool { return p.canGrantCaps(ctx, images[0].ID, caps) }), nil
}

// limitsCaps reports whether --cap-add=ALL adds only the capabilities that the engine itself has.
func (p *Provider) limitsCaps() bool { return p.traits.limitsCaps || !p.apiBefore("1.42") }

// oldCaps is the number of Linux capabilities that Docker recognizes before API 1.42.
const oldCaps = 38

// oftenMissing is usually the only capability that Docker-in-Docker lacks. Testing it separately
// reduces the number of probe containers, which take up to a second each.
const oftenMissing = "CAP_SYS_RESOURCE"

// refusedCaps bisects caps to find the ones that prevent a container from starting. Usually there
// are none.
func refusedCaps(caps []string, canGrant func([]string) bool) []string {
	switch {
	case canGrant(caps):
		return nil
	case len(caps) == 1:
		return caps
	}
	half := len(caps) / 2
	if caps[0] == oftenMissing {
		half = 1
	}
	return append(refusedCaps(caps[:half], canGrant), refusedCaps(caps[half:], canGrant)...)
}

// probeLabel marks the containers of canGrantCaps.
const probeLabel = "io.kluster.probe"

// removeOldProbes removes the probes of processes that were killed before they had started them. Docker
// removes the others itself.
func (p *Provider) removeOldProbes(ctx context.Context) {
	sel := labelFilter(provider.Selector{probeLabel: ""})
	sel.Add("until", "1m")
	_, _ = p.api.ContainersPrune(ctx, sel) // a leftover is harmless, since it is not running
}

// canGrantCaps reports whether Docker can grant caps, by starting a container that requests them.
// Its entrypoint need not exist, because runc applies capabilities before looking for it.
func (p *Provider) canGrantCaps(ctx context.Context, id string, caps []string) bool {
	created, err := p.api.ContainerCreate(ctx, &container.Config{Image: id, Entrypoint: []string{"/none"}, Labels: map[string]string{probeLabel: "1"}},
		&container.HostConfig{NetworkMode: network.NetworkNone, CapDrop: []string{"ALL"}, CapAdd: caps, AutoRemove: true}, nil, nil, "")
	if err != nil {
		return true
	}
	err = p.api.ContainerStart(ctx, created.ID, container.StartOptions{})
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_ = p.api.ContainerRemove(clean, created.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
	return err == nil || !strings.Contains(err.Error(), "unable to apply caps")
}

// parseMissing returns the capabilities that are absent from the bounding set in a /proc/PID/status
// file. lastCap is the content of /proc/sys/kernel/cap_last_cap.
func parseMissing(status, lastCap []byte) ([]string, error) {
	last, err := strconv.Atoi(string(bytes.TrimSpace(lastCap)))
	if err != nil {
		return nil, fmt.Errorf("parsing cap_last_cap: %w", err)
	}
	text, ok := statusField(status, "CapBnd")
	if !ok {
		return nil, fmt.Errorf("no CapBnd field in the Docker daemon's process status")
	}
	bounding, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return nil, fmt.Errorf("parsing CapBnd: %w", err)
	}
	var missing []string
	for number, c := range capabilities {
		if number <= last && bounding&(1<<number) == 0 {
			missing = append(missing, "CAP_"+c.name)
		}
	}
	return missing, nil
}

// statusField returns a field of a /proc/PID/status file.
func statusField(status []byte, name string) (string, bool) {
	for line := range strings.Lines(string(status)) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return strings.TrimSpace(value), true
		}
	}
	return "", false
}

// daemonPID returns the Docker daemon's PID, or 0 if the process is not visible. It also returns 0
// if the daemon runs on another kernel, as in a VM, because any local dockerd is then unrelated.
func (p *Provider) daemonPID(ctx context.Context) int {
	if shared, err := p.shared(ctx); err != nil || !shared.kernel {
		return 0
	}
	return enginePID(p.endpoint.host, p.traits.daemon)
}

// enginePID returns the PID of the daemon at the given address, or 0 if it is not found. If systemd
// owns the socket (socket activation), it searches by process name and systemd's UID.
func enginePID(host, daemon string) int {
	user := ""
	if path, ok := socketPath(host); ok {
		pid := listenerPID(path)
		if pid > 0 && processName(pid) == daemon {
			return pid
		}
		user = processUser(pid)
	}
	return findProcess(daemon, user)
}

// findProcess returns the lowest PID with the given process name and UID, or 0 if none matches. An
// empty user matches any UID.
func findProcess(name, user string) int {
	entries, _ := os.ReadDir(procDir) // on error, no process matches
	lowest := 0
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && processName(pid) == name && (lowest == 0 || pid < lowest) && (user == "" || processUser(pid) == user) {
			lowest = pid
		}
	}
	return lowest
}

// processUser returns the UID of a process, or "" if unknown.
func processUser(pid int) string {
	users, _ := statusField(processFile(pid, "status"), "Uid")
	user, _, _ := strings.Cut(users, "\t")
	return user
}

func processName(pid int) string { return strings.TrimSpace(string(processFile(pid, "comm"))) }
