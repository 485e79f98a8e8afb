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
)

// procDir is where the kernel shows its processes.
const procDir = "/proc"

// lackedCaps are the capabilities that the engine lacks: its process tells, or, where that is
// not to be seen, what it can start. Newer engines give all that they have, and those in a
// virtual machine have all. It is an error while the engine holds no image to try.
func (p *Provider) lackedCaps(ctx context.Context) ([]string, error) {
	if pid := p.daemonPID(ctx); pid != 0 {
		return missingCaps(pid), nil
	}
	if !p.apiBefore("1.42") {
		return nil, nil
	}
	images, err := p.api.ImageList(ctx, image.ListOptions{})
	if err != nil {
		return nil, explain(err)
	}
	if len(images) == 0 {
		return nil, errors.New("no image to try capabilities with")
	}
	wanted := []string{oftenLacked}
	for _, c := range capabilities[:oldCaps] {
		if !c.withheld && "CAP_"+c.name != oftenLacked {
			wanted = append(wanted, "CAP_"+c.name)
		}
	}
	return refusedCaps(wanted, func(caps []string) bool { return p.givesCaps(ctx, images[0].ID, caps) }), nil
}

// oldCaps is how many capabilities engines before API 1.42 know by name.
const oldCaps = 38

// oftenLacked is what engines in containers lack, mostly alone. Each question takes up to a
// second.
const oftenLacked = "CAP_SYS_RESOURCE"

// refusedCaps finds those with which nothing starts, by halves: mostly there is none.
func refusedCaps(caps []string, gives func([]string) bool) []string {
	switch {
	case gives(caps):
		return nil
	case len(caps) == 1:
		return caps
	}
	half := len(caps) / 2
	if caps[0] == oftenLacked {
		half = 1
	}
	return append(refusedCaps(caps[:half], gives), refusedCaps(caps[half:], gives)...)
}

// givesCaps lets the engine start a container with these capabilities whose program does not
// exist: runc gives them before it looks for that.
func (p *Provider) givesCaps(ctx context.Context, id string, caps []string) bool {
	made, err := p.api.ContainerCreate(ctx, &container.Config{Image: id, Entrypoint: []string{"/none"}},
		&container.HostConfig{NetworkMode: network.NetworkNone, CapDrop: []string{"ALL"}, CapAdd: caps}, nil, nil, "")
	if err != nil {
		return true
	}
	err = p.api.ContainerStart(ctx, made.ID, container.StartOptions{})
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	// What stays has ended, and harms nobody.
	_ = p.api.ContainerRemove(clean, made.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
	return err == nil || !strings.Contains(err.Error(), "unable to apply caps")
}

// missingCaps are the capabilities that a process lacks.
func missingCaps(pid int) []string {
	status, err := os.ReadFile(filepath.Join(procDir, strconv.Itoa(pid), "status"))
	if err != nil {
		return nil
	}
	last, err := os.ReadFile(filepath.Join(procDir, "sys/kernel/cap_last_cap"))
	if err != nil {
		return nil
	}
	missing, err := parseMissing(status, last)
	if err != nil {
		return nil
	}
	return missing
}

// parseMissing names the capabilities up to the kernel's last one that are not
// in the bounding set of a process's status file.
func parseMissing(status, lastCap []byte) ([]string, error) {
	last, err := strconv.Atoi(string(bytes.TrimSpace(lastCap)))
	if err != nil {
		return nil, fmt.Errorf("reading the kernel's last capability: %w", err)
	}
	text, ok := statusField(status, "CapBnd")
	if !ok {
		return nil, fmt.Errorf("no CapBnd in the status of the engine's process")
	}
	bounding, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return nil, fmt.Errorf("reading CapBnd: %w", err)
	}
	var missing []string
	for number, c := range capabilities {
		if number <= last && bounding&(1<<number) == 0 {
			missing = append(missing, "CAP_"+c.name)
		}
	}
	return missing, nil
}

// statusField gives a field of a process's status file.
func statusField(status []byte, name string) (string, bool) {
	for line := range strings.Lines(string(status)) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return strings.TrimSpace(value), true
		}
	}
	return "", false
}

// daemonPID is the engine's process, 0 if it is not visible. A dockerd on the client's machine
// says nothing about an engine in a VM.
func (p *Provider) daemonPID(ctx context.Context) int {
	if shared, err := p.shared(ctx); err != nil || !shared.kernel {
		return 0
	}
	return enginePID(p.endpoint.host)
}

// enginePID is the process of the engine behind host, 0 if it is not found.
// The one that listens on the socket is asked for first; with socket activation
// that is systemd, so a process called dockerd of the same user is the second choice.
func enginePID(host string) int {
	user := ""
	if path, ok := socketPath(host); ok {
		pid := listenerPID(path)
		if pid > 0 && processName(pid) == "dockerd" {
			return pid
		}
		user = processUser(pid)
	}
	return findProcess("dockerd", user)
}

// findProcess gives the lowest ID of a process of that name and user, 0 if there is none;
// "" is any user.
func findProcess(name, user string) int {
	entries, err := os.ReadDir(procDir)
	if err != nil {
		return 0
	}
	lowest := 0
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && processName(pid) == name && (lowest == 0 || pid < lowest) && (user == "" || processUser(pid) == user) {
			lowest = pid
		}
	}
	return lowest
}

// processUser is the ID of the user that a process runs as, "" if unknown.
func processUser(pid int) string {
	status, err := os.ReadFile(filepath.Join(procDir, strconv.Itoa(pid), "status"))
	if err != nil {
		return ""
	}
	users, _ := statusField(status, "Uid")
	user, _, _ := strings.Cut(users, "\t")
	return user
}

func processName(pid int) string {
	comm, err := os.ReadFile(filepath.Join(procDir, strconv.Itoa(pid), "comm"))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(comm))
}
