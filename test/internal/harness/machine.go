package harness

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"golang.org/x/sys/unix"
)

// Room is an isolated environment that simulates a separate host. It runs its own Docker daemon in
// new network, mount and PID namespaces. Its only network interfaces are loopback and those that
// the daemon creates. Room.End kills all of its processes.
type Room struct {
	// Dir holds the simulated host's files. Paths are the same as on the real host.
	Dir string
	// API is a client for the simulated host's Docker daemon.
	API *client.Client
	// Flags and Env hold extra flags and variables ("K=V") for dockerd. They take effect the next
	// time the engine starts.
	Flags, Env []string

	first   *exec.Cmd // PID 1 of the simulated host; all other processes die with it
	daemon  *daemon   // the most recently started daemon
	scripts int       // counts the calls of Kluster
	Disk    string    // the disk image for the engine's data, if any
}

// daemon is a dockerd process.
type daemon struct {
	ended chan struct{}
	err   error // set before the "ended" channel is closed
}

// roomBinaries lists the binaries that are needed to simulate a host.
var roomBinaries = []string{"dockerd", "unshare", "nsenter", "ip", "env"}

// initScript is PID 1 of a simulated host. It reaps orphaned processes until it receives SIGTERM.
// It hides the host's containerd, which dockerd would prefer, but which cannot see the private mounts.
// It then creates the file $0.
const initScript = `trap exit TERM
[ ! -d /run/containerd ] || mount -t tmpfs tmpfs /run/containerd || exit
ip link set lo up && : >"$0" && while :; do sleep 1 & wait $!; done`

// NewRoom creates a simulated host that runs Docker, and removes it when the spec or Ordered
// container ends. It skips the spec unless the tests run as root.
func NewRoom(ctx context.Context) *Room {
	ginkgo.GinkgoHelper()
	return NewSmallRoom(ctx, 0)
}

// NewSmallRoom is like NewRoom, but stores the engine's data on a disk of the given size. A size of
// 0 uses the host's disk.
func NewSmallRoom(ctx context.Context, bytes int64) *Room {
	ginkgo.GinkgoHelper()
	if os.Geteuid() != 0 {
		ginkgo.Skip("creating namespaces and a private Docker daemon requires root")
	}
	for _, binary := range roomBinaries {
		if _, err := exec.LookPath(binary); err != nil {
			ginkgo.Skip(err.Error())
		}
	}
	dir, err := os.MkdirTemp("", "kluster-it-")
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	ginkgo.DeferCleanup(os.RemoveAll, dir)
	for _, name := range []string{"home", "empty", "bin", "data"} {
		gomega.Expect(os.Mkdir(filepath.Join(dir, name), 0o755)).To(gomega.Succeed())
	}
	r := &Room{Dir: dir}
	if bytes > 0 {
		r.addDisk(ctx, bytes)
	}
	gomega.Expect(os.WriteFile(r.Path("daemon.json"), []byte("{}"), 0o600)).To(gomega.Succeed())
	ginkgo.DeferCleanup(r.End)
	r.Open(ctx)
	r.API, err = client.NewClientWithOpts(client.WithHost("unix://"+r.Path("sock")), client.WithAPIVersionNegotiation())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	ginkgo.DeferCleanup(r.API.Close)
	r.StartEngine(ctx)
	return r
}

// Open creates the namespaces and starts the init process.
func (r *Room) Open(ctx context.Context) {
	ginkgo.GinkgoHelper()
	ready := r.Path("ready")
	gomega.Expect(os.RemoveAll(ready)).To(gomega.Succeed())
	args := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", initScript, ready}
	r.first = exec.Command("unshare", args...)                //nolint:noctx // End stops it and waits
	r.first.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // leave Ctrl-C to Ginkgo
	gomega.Expect(r.first.Start()).To(gomega.Succeed())
	gomega.Expect(os.WriteFile(r.Path("first"), []byte(strconv.Itoa(r.first.Process.Pid)), 0o600)).To(gomega.Succeed())
	gomega.Eventually(ctx, ready).WithTimeout(time.Minute).
		Should(gomega.BeAnExistingFile(), "the simulated host's namespaces should be ready")
}

// EndTime is how long End waits for a simulated host's processes to exit.
const EndTime = 30 * time.Second

// End shuts down the simulated host and waits for its processes to exit. It stops the init process,
// which makes the kernel kill the others.
func (r *Room) End() {
	if r.first == nil || r.first.ProcessState != nil {
		return // never opened, or already ended
	}
	ctx, cancel := context.WithTimeout(context.Background(), EndTime) // the spec's context may be done
	defer cancel()
	// Ignore the error: the kill command shares init's PID namespace, so it may be killed too.
	_ = r.Command(ctx, "kill", "-TERM", "1").Run()
	defer context.AfterFunc(ctx, func() { _ = r.first.Process.Kill() })()
	_ = r.first.Wait() // the exit status is irrelevant
	if r.daemon != nil {
		<-r.daemon.ended
	}
}

// Path returns the path of a file in r.Dir.
func (r *Room) Path(name string) string { return filepath.Join(r.Dir, name) }

// ns returns the path of one of the simulated host's Linux namespaces.
func (r *Room) ns(kind string) string {
	return fmt.Sprintf("/proc/%d/ns/%s", r.first.Process.Pid, kind)
}

// Command returns a command that runs on the simulated host.
func (r *Room) Command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{
		"--net=" + r.ns("net"), "--mount=" + r.ns("mnt"), "--pid=" + r.ns("pid_for_children"), "--",
	}, args...)...)
}

// StartEngine starts dockerd, which must be stopped, and waits until it responds.
func (r *Room) StartEngine(ctx context.Context) {
	ginkgo.GinkgoHelper()
	log, err := os.OpenFile(r.Path("dockerd.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer log.Close()
	args := []string{
		"dockerd", "--config-file", r.Path("daemon.json"), "--data-root", r.Path("data"), "--exec-root", r.Path("exec"),
		"--pidfile", r.Path("pid"), "--host", "unix://" + r.Path("sock"),
		"--exec-opt", "native.cgroupdriver=cgroupfs", // the host's systemd is in another PID namespace
	}
	cmd := r.Command(context.WithoutCancel(ctx), append(args, r.Flags...)...)
	cmd.Env = append(os.Environ(), r.Env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	gomega.Expect(cmd.Start()).To(gomega.Succeed())
	d := &daemon{ended: make(chan struct{})}
	go func() { d.err = cmd.Wait(); close(d.ended) }()
	r.daemon = d
	gomega.Eventually(ctx, func(ctx context.Context) error {
		select {
		case <-d.ended:
			return gomega.StopTrying("dockerd exited").Wrap(d.err)
		default:
		}
		_, err := r.API.Ping(ctx)
		return err
	}).WithTimeout(2*time.Minute).WithPolling(50*time.Millisecond).Should(gomega.Succeed(), r.Log)
}

// EndEngine sends a signal to dockerd and waits for it to exit.
func (r *Room) EndEngine(ctx context.Context, signal string) {
	ginkgo.GinkgoHelper()
	pid, err := os.ReadFile(r.Path("pid"))
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(r.Command(ctx, "sh", "-c", "kill -"+signal+" "+strings.TrimSpace(string(pid))).Run()).To(gomega.Succeed())
	gomega.Eventually(ctx, r.daemon.ended).WithTimeout(2*time.Minute).Should(gomega.BeClosed(), r.Log)
}

// RemoveAll removes all containers on the simulated host.
func (r *Room) RemoveAll(ctx context.Context) {
	ginkgo.GinkgoHelper()
	list, err := r.API.ContainerList(ctx, container.ListOptions{All: true})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, c := range list {
		gomega.Expect(r.API.ContainerRemove(ctx, c.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})).To(gomega.Succeed())
	}
}

// Log returns the tail of dockerd's log.
func (r *Room) Log() string {
	text, err := os.ReadFile(r.Path("dockerd.log"))
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-2000):])
}

// Engine returns a client for the simulated host's Docker daemon.
func (r *Room) Engine() *Engine { return &Engine{API: r.API} }

// Kluster returns a Kluster that uses the simulated host's Docker daemon and network. Its
// environment comes from env ("K=V" entries) and is not inherited from this process.
func (r *Room) Kluster(bin string, env ...string) *Kluster {
	ginkgo.GinkgoHelper()
	// kluster stays in the host's PID namespace so that it can be interrupted.
	words := []string{"nsenter", `--net=/proc/$(cat "` + r.Path("first") + `")/ns/net`, "--", "env", "-i", "DOCKER_HOST=unix://" + r.Path("sock"), `KUBECONFIG="$KUBECONFIG"`, "KLUSTER_UPSTREAM=off"}
	words = append(append(words, env...), bin)
	script := fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\"\n", strings.Join(words, " "))
	r.scripts++
	path := r.Path(fmt.Sprint("kluster-", r.scripts))
	gomega.Expect(os.WriteFile(path, script, 0o755)).To(gomega.Succeed())
	return &Kluster{Bin: path, Kubeconfig: r.Path("kubeconfig")}
}

// Connect returns a client for a cluster on the simulated host.
func (r *Room) Connect(k *Kluster, name string) (*Cluster, error) {
	return connect(k, name, "kluster-"+name, r.Dial)
}

// Dial connects from the simulated host's network namespace.
func (r *Room) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = r.inNetwork(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Serve serves HTTP on the simulated host's loopback interface until the spec or Ordered container
// ends. The handler's outgoing connections use the real host's network.
func (r *Room) Serve(ctx context.Context, h http.Handler) net.Addr {
	ginkgo.GinkgoHelper()
	var listener net.Listener
	gomega.Expect(r.inNetwork(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
		return err
	})).To(gomega.Succeed())
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(listener) }() // stopped by Close
	ginkgo.DeferCleanup(server.Close)
	return listener.Addr()
}

// inNetwork runs f on a thread in the simulated host's network namespace.
func (r *Room) inNetwork(f func() error) error {
	ns, err := os.Open(r.ns("net"))
	if err != nil {
		return err
	}
	defer ns.Close()
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- fmt.Errorf("entering the simulated host's network namespace: %w", err)
			return
		}
		done <- f()
	}()
	return <-done
}

// addDisk creates and mounts an ext4 disk image of the given size for Docker's data.
func (r *Room) addDisk(ctx context.Context, bytes int64) {
	ginkgo.GinkgoHelper()
	r.Disk = r.Path("disk")
	gomega.Expect(os.WriteFile(r.Disk, nil, 0o600)).To(gomega.Succeed())
	gomega.Expect(os.Truncate(r.Disk, bytes)).To(gomega.Succeed())
	run(ctx, "mkfs.ext4", "-q", "-m", "0", r.Disk)
	r.Mount(ctx)
	ginkgo.DeferCleanup(r.unmount)
}

// Mount mounts the disk image that holds Docker's data.
func (r *Room) Mount(ctx context.Context) {
	ginkgo.GinkgoHelper()
	run(ctx, "mount", "-o", "loop", r.Disk, r.Path("data"))
}

func (r *Room) unmount(ctx context.Context) {
	ginkgo.GinkgoHelper()
	run(ctx, "umount", r.Path("data"))
}

func run(ctx context.Context, args ...string) {
	ginkgo.GinkgoHelper()
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	gomega.Expect(err).NotTo(gomega.HaveOccurred(), "%s: %s", args, out)
}
