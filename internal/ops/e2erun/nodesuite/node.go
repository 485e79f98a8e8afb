// Package nodesuite runs test binaries inside a temporary node, in place of the node's own Kubernetes.
//
//   - The kubelet has the node's configuration, with upstream's test settings on top. Feature gates and
//     "runtimeConfig" apply. For standalone mode or the CRI proxy, pass the binary's own flags after --.
//   - The suite's system check skips the kernel's build options, which a node cannot read on Debian or
//     Ubuntu.
package nodesuite

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// Dir holds the test binaries and their files. It is not under /run, which is mounted noexec.
const Dir = "/opt/e2e"

// Node is a node that runs a suite. It implements runner.Remote.
type Node struct {
	Name string
	Exec func(context.Context, provider.Command) error

	beforeRun string // a script
	token     string // for the node suite's API server
}

// script runs a shell script and returns its output. doing describes it in errors.
func (n *Node) script(ctx context.Context, doing, script string, stdin io.Reader) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	_, isFile := stdin.(*os.File)
	cmd := provider.Command{Args: []string{"sh", "-ec", cluster.SetUmask + script}, Stdin: stdin, Bulk: isFile, Stdout: &stdout, Stderr: &stderr}
	if err := n.Exec(ctx, cmd); err != nil {
		return nil, fmt.Errorf("%s in node %s: %w (%s)", doing, n.Name, err, strings.TrimSpace(stderr.String()))
	}
	return stdout.Bytes(), nil
}

// Probe reports whether a shell command succeeds.
func (n *Node) Probe(ctx context.Context, command string) (bool, error) {
	out, err := n.script(ctx, "checking the kernel's features", "if "+command+"; then echo yes; fi", nil)
	return string(out) == "yes\n", err
}

// Path returns the path of a test binary in the node.
func Path(name string) string { return path.Join(Dir, name) }

// Install copies a binary from the host to Path(name).
func (n *Node) Install(ctx context.Context, name, from string) error {
	file, err := os.Open(from)
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	defer file.Close()
	return n.write(ctx, Path(name), file)
}

// write creates an executable file.
func (n *Node) write(ctx context.Context, file string, content io.Reader) error {
	script := fmt.Sprintf("mkdir -p %s; cat > %[2]s; chmod 755 %[2]s", Dir, shellescape.Quote(file))
	_, err := n.script(ctx, "writing "+file, script, content)
	return err
}

// stopKubernetes stops the kubelet and removes all pods.
func (n *Node) stopKubernetes(ctx context.Context, runtime cri.Runtime) error {
	if _, err := n.script(ctx, "stopping the kubelet", "systemctl stop kubelet", nil); err != nil {
		return err
	}
	// On a busy host, that takes longer than crictl.yaml allows.
	script := fmt.Sprintf(`%[1]s --timeout=2m rmp --all --force; test -z "$(%[1]s pods --quiet)"`, shellescape.QuoteCommand(runtime.CrictlCommand))
	_, err := n.script(ctx, "removing the pods", script, nil)
	return err
}

// PrepareCRITest leaves only the container runtime running, and returns the flags for critest.
func (n *Node) PrepareCRITest(ctx context.Context, runtime cri.Choice) ([]string, error) {
	args := []string{"--runtime-endpoint=" + runtime.Socket, "--image-endpoint=" + runtime.Socket}
	if runtime.Features().NRI {
		args = append(args, "--nri-socket="+cri.NRISocket)
	}
	return args, n.stopKubernetes(ctx, runtime.Runtime)
}

// Run runs a test binary in Dir.
func (n *Node) Run(ctx context.Context, args []string, output io.Writer) error {
	if n.beforeRun != "" {
		if _, err := n.script(ctx, "stopping the previous run's services", n.beforeRun, nil); err != nil {
			return err
		}
	}
	oneStream := []string{"sh", "-c", cluster.SetUmask + `exec "$@" 2>&1`, "sh"} // two would mix up the order of the lines
	return n.Exec(ctx, provider.Command{Args: append(oneStream, args...), Dir: Dir, Stdout: output})
}

// specProcesses matches Ginkgo and the processes that run specs. The node suite's API server is the same
// binary with other flags, and must keep running while they clean up.
const specProcesses = "^" + Dir + `/(ginkgo |[^ ]+\.test --(test|ginkgo)\.)`

// Interrupt sends SIGINT to the suite.
func (n *Node) Interrupt(ctx context.Context) error {
	_, err := n.script(ctx, "interrupting the suite", "pkill -INT -f "+shellescape.Quote(specProcesses), nil)
	return err
}

// TakeFile returns the content of a file in Dir, and removes it.
func (n *Node) TakeFile(ctx context.Context, name string) ([]byte, error) {
	return n.script(ctx, "reading "+name, fmt.Sprintf("cat %[1]s; rm %[1]s", shellescape.Quote(Path(name))), nil)
}
