package podagent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// machine is a pod that becomes one.
type machine struct {
	nodespec.Pod
	files    []byte // see nodespec.PodFilesKey
	voted    bool
	resolver string   // the pod's resolv.conf
	hosts    string   // and its hosts file
	lock     *os.File // of the disk
}

// start is the container's first process. It only returns with an error.
func start() error {
	if os.Getpid() != 1 {
		return errors.New("only the first process of a pod may do this")
	}
	m := &machine{}
	for _, step := range []struct {
		doing string
		run   func() error
	}{
		{"reading the pod's configuration", m.read},
		{"locking the disk", m.lockDisk},
		{"mounting the root file system", m.mountRoot},
		{"restoring files", func() error { return restore("/", m.files, m.voted) }},
		{"setting host names", m.setNames},
		{"making a cgroup namespace", ownCgroups},
		{"joining the nodes' network", m.joinOverlay},
		{"following the other nodes", m.startPeers},
		{"accepting commands", func() error { return files.Write(nodespec.PodFile, encode.JSON(m.Pod), 0o644) }},
		{"dropping capabilities", m.confine},
	} {
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.doing, err)
		}
	}
	return execute(m.Command)
}

// read takes what is out of reach once the root is another.
func (m *machine) read() error {
	var errs []error
	read := func(parts ...string) []byte {
		text, err := os.ReadFile(filepath.Join(parts...))
		errs = append(errs, err)
		return text
	}
	m.files, m.voted = read(nodespec.PodSecret, nodespec.PodFilesKey), exists(filepath.Join(nodespec.PodSecret, nodespec.PodVotedKey))
	m.resolver, m.hosts = string(read("/etc/resolv.conf")), string(read("/etc/hosts"))
	err := json.Unmarshal(read(nodespec.PodSecret, nodespec.PodKey), &m.Pod)
	return cmp.Or(errors.Join(errs...), err)
}

// lockDisk waits for the node's last pod: one that was deleted by force still runs for a while.
func (m *machine) lockDisk() (err error) {
	if m.lock, err = os.Open(nodespec.PodDisk); err != nil {
		return err
	}
	return host.Lock{Wait: true}.Take(m.lock)
}

// setNames gives the node its own name, since a StatefulSet names its pod.
func (m *machine) setNames() error {
	hosts := m.hosts
	for _, p := range m.Addrs {
		hosts += p.Addr().String() + "\t" + m.Hostname + "\n"
	}
	for _, name := range slices.Sorted(maps.Keys(m.Hosts)) {
		hosts += m.Hosts[name].String() + "\t" + name + "\n"
	}
	for path, text := range map[string]string{"/etc/hostname": m.Hostname + "\n", "/etc/hosts": hosts, "/etc/resolv.conf": m.resolver} {
		if err := files.Write(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return unix.Sethostname([]byte(m.Hostname))
}

// startPeers starts the process that lives as long as the container. It also holds the lock of
// the disk, because systemd closes the files that it inherits.
func (m *machine) startPeers() error {
	_, err := os.StartProcess(nodespec.NodeBinary, []string{nodespec.NodeBinary, "pod", "peers", fullName(m.Peers, m.resolver)},
		&os.ProcAttr{Files: []*os.File{os.Stdin, os.Stdout, os.Stderr, m.lock}, Sys: &syscall.SysProcAttr{Setsid: true}})
	return err
}

func (m *machine) confine() error {
	if !m.Confined {
		return nil
	}
	for c := range uintptr(unix.CAP_LAST_CAP + 1) {
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, c, 0, 0, 0); err != nil && !errors.Is(err, unix.EINVAL) { // an older kernel has fewer
			return err
		}
	}
	return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
}
