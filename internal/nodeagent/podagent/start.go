package podagent

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

type machine struct {
	nodespec.Pod
	files    []byte // see nodespec.PodFilesKey
	voted    bool
	resolver string   // the pod's /etc/resolv.conf
	hosts    string   // the pod's /etc/hosts
	lock     *os.File // the disk lock
}

// start runs as the container's PID 1. It only returns on error.
func start() error {
	if os.Getpid() != 1 {
		return errors.New("pod init must run as PID 1")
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
		{"creating a cgroup namespace", ownCgroups},
		{"joining the overlay network", m.joinOverlay},
		{"starting peer discovery", m.startPeers},
		{"enabling exec", func() error { return files.Write(nodespec.PodFile, encode.JSON(m.Pod), 0o644) }},
		{"dropping capabilities", m.confine},
	} {
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.doing, err)
		}
	}
	return execute(m.Command)
}

// read loads the files that become unreachable after the root is switched.
func (m *machine) read() error {
	var errs []error
	read := func(parts ...string) []byte {
		text, err := os.ReadFile(filepath.Join(parts...))
		errs = append(errs, err)
		return text
	}
	m.files, m.voted = read(nodespec.PodSecret, nodespec.PodFilesKey), files.Exists(filepath.Join(nodespec.PodSecret, nodespec.PodVotedKey))
	m.resolver, m.hosts = string(read("/etc/resolv.conf")), string(read("/etc/hosts"))
	err := json.Unmarshal(read(nodespec.PodSecret, nodespec.PodKey), &m.Pod)
	if readErr := errors.Join(errs...); readErr != nil {
		return readErr
	}
	return err
}

// lockDisk waits for the node's previous pod to exit. A force-deleted pod keeps running for a
// while.
func (m *machine) lockDisk() (err error) {
	if m.lock, err = os.Open(nodespec.PodDisk); err != nil {
		return err
	}
	return host.Lock{Wait: true}.Take(m.lock)
}

// setNames sets the node's host name and writes /etc/hosts and /etc/resolv.conf. The host name
// would otherwise be the name of the StatefulSet's pod.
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

// startPeers starts the background process that discovers the other nodes. That process also keeps
// the node's volume locked until the container exits. PID 1 cannot hold the lock, because systemd
// closes inherited file descriptors.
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
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, c, 0, 0, 0); err != nil && !errors.Is(err, unix.EINVAL) { // older kernels have fewer capabilities
			return err
		}
	}
	return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
}
