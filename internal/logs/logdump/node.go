package logdump

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/provider"
)

// commandTimeout is the timeout for a command in a node, so that a hung container runtime does not
// block the rest of the export.
const commandTimeout = 20 * time.Second

// nodeExport is the state of one machine's export.
type nodeExport struct {
	*export
	Machine
	dir   string
	share *collect.Share

	mu sync.Mutex
	// lastLines holds each container's last log line, keyed by podKey.
	lastLines map[string]lastLine
	// containers holds the runtime's container statuses; asked is true if fetching them succeeded.
	containers []container
	asked      bool
}

func (n *nodeExport) gather(ctx context.Context) {
	// Report the files that exceeded the size limit or could not be written.
	defer func() { n.miss(n.Name, n.share.Err()) }()
	n.engine()
	n.console(ctx)
	if n.Runtime == nil {
		n.configuration(ctx, n.Config)
		return
	}
	var background sync.WaitGroup
	if n.State == provider.StateRunning {
		// Query the container runtime in the background, because it may hang.
		background.Go(func() { n.containerStates(ctx) })
		for _, s := range sources(n.ID, *n.Runtime, n.Since) {
			n.command(ctx, s)
		}
	}
	runtimeConfig, err := n.Runtime.ConfigPaths()
	n.miss(n.file("config"), err)
	n.configuration(ctx, slices.Concat(config, n.Config, runtimeConfig))
	n.podLogs(ctx)
	background.Wait()
}

func (n *nodeExport) file(name string) string { return path.Join(n.dir, name) }

// find records a problem on this machine for the summary.
func (n *nodeExport) find(c Cause) {
	c.Node = n.Name
	n.export.find(c)
}

// console exports the output of the machine's init process.
func (n *nodeExport) console(ctx context.Context) {
	text := &collect.End{Most: maxJournalSize}
	err := n.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: n.Since}, text)
	n.share.Put(n.file(consoleFile), text.Bytes(), maxJournalSize, collect.Tail)
	n.miss(n.file(consoleFile), err)
}

// command runs a command in the node and saves its output.
func (n *nodeExport) command(ctx context.Context, s source) {
	text := &collect.End{Most: s.limit}
	err := n.run(ctx, s.args, text)
	kept := n.share.Put(n.file(s.file), text.Bytes(), s.limit, collect.Tail)
	n.miss(n.file(s.file), err)
	if s.read != nil && len(kept) > 0 {
		s.read(n, kept)
	}
}

// run executes a command in the node, and gives up after commandTimeout.
func (n *nodeExport) run(ctx context.Context, args []string, stdout io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, fmt.Errorf("%s timed out after %s", args[0], commandTimeout))
	defer cancel()
	return n.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdout: stdout})
}

// configuration copies files and directories from the machine, even if it is stopped.
func (n *nodeExport) configuration(ctx context.Context, paths []string) {
	for _, file := range paths {
		err := n.unpackCopy(ctx, file, path.Join("config", path.Dir(file)), anyFile, 0)
		n.miss(n.file(path.Join("config", file)), err)
	}
}

// podScript streams the logs in /var/log/pods as a tar archive, newest first. With Docker, these
// logs are symlinks. The script follows a symlink only if it points into a runtime's log directory,
// because a pod may be able to create its own symlinks in /var/log/pods.
const podScript = `cd /var/log/pods 2>/dev/null || exit 0
find . -name '*.log*' ! -name '*.gz' -printf '%T@ %p\n' | sort -rn | cut -d' ' -f2- | while IFS= read -r f; do
	[ -f "$f" ] || continue
	case "$(readlink -f "$f")" in
	/var/log/pods/*|/var/lib/docker/containers/*-json.log) printf '%s\0' "$f" ;;
	esac
done | tar --create --dereference --ignore-failed-read --warning=none --null --no-recursion --files-from=- || [ $? -eq 1 ]`

// maxStreamSize limits the bytes of pod logs read from a node.
const maxStreamSize = 512 << 20

// podLogsTimeout is the timeout for copying a node's pod logs.
const podLogsTimeout = 2 * time.Minute

// podLogs exports the tail of each container log.
func (n *nodeExport) podLogs(ctx context.Context) {
	ctx, cancel := context.WithTimeoutCause(ctx, podLogsTimeout, fmt.Errorf("timed out after %s", podLogsTimeout))
	defer cancel()
	var err error
	if n.State == provider.StateRunning {
		err = n.unpackRun(ctx, "pods", []string{"sh", "-c", podScript})
	} else {
		err = n.unpackCopy(ctx, "/var/log/pods", "", logsOnly, maxStreamSize)
	}
	n.miss(n.file("pods"), err)
}

// unpackRun runs a command in the node and extracts its output as a tar archive.
func (n *nodeExport) unpackRun(ctx context.Context, below string, args []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := n.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdout: w})
		w.CloseWithError(err)
		ended <- err
	}()
	err := n.unpack(stream, below, logsOnly, maxStreamSize)
	if err != nil {
		cancel() // the output is no longer being read
	} else {
		_, err = io.Copy(io.Discard, stream) // drain the tar padding
	}
	stream.Close()
	commandErr := <-ended
	if err != nil {
		return err
	}
	return commandErr
}

// unpackCopy copies a file or directory from the machine into the export, even if the machine is
// stopped. A missing path is ignored.
func (n *nodeExport) unpackCopy(ctx context.Context, file, below string, take wanted, limit int64) error {
	stream, err := n.Provider.CopyFrom(ctx, n.ID, file)
	if errors.Is(err, provider.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer stream.Close()
	return n.unpack(stream, below, take, limit)
}

// inspectAttempts limits the attempts to inspect all containers. An attempt fails if a container is
// removed between listing and inspection.
const inspectAttempts = 3

// containerStates exports the runtime's container statuses. It omits container configuration, which
// includes environment variables.
func (n *nodeExport) containerStates(ctx context.Context) {
	var states bytes.Buffer
	err := n.inspectAll(ctx, &states)
	for try := 1; err != nil && try < inspectAttempts && ctx.Err() == nil; try++ {
		states.Reset()
		err = n.inspectAll(ctx, &states)
	}
	found, perr := parseContainers(states.Bytes())
	err = errors.Join(err, perr)
	n.miss(n.file(containersFile), err)
	n.share.Put(n.file(containersFile), indented(append([]container{}, found...)), maxFileSize, collect.Head)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.containers, n.asked = found, err == nil
}

// inspectAll runs "crictl inspect" on all containers and writes the output to the given buffer.
func (n *nodeExport) inspectAll(ctx context.Context, states *bytes.Buffer) error {
	var ids bytes.Buffer
	if err := n.run(ctx, slices.Concat(n.Runtime.Debug, []string{"ps", "--all", "--quiet"}), &ids); err != nil {
		return err
	}
	list := bytes.Fields(ids.Bytes())
	if len(list) == 0 {
		return nil
	}
	args := slices.Concat(n.Runtime.Debug, []string{"inspect", "--output", "json"})
	for _, id := range list[:min(len(list), maxContainers)] {
		args = append(args, string(id))
	}
	return n.run(ctx, args, states)
}
