package logdump

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const nodesDir = "nodes"

// commandTimeout is the timeout for a command in a node, so that a hung container runtime does not
// block the rest of the export.
const commandTimeout = 20 * time.Second

// nodeExport is the state of one machine's export.
type nodeExport struct {
	export *export
	Machine
	dir   string
	share *collect.Share

	// since is on the node's clock. It is Since, or the time of the last reset if startsAtReset is set.
	since         time.Time
	startsAtReset bool

	history    nodehistory.History
	hasHistory bool
	deleted    []history.Entry
	logs       []*diagnose.Log
	// saved has the sizes of the exported container logs, by file and by directory.
	saved    map[string]int
	requests []diagnose.Request
	hanging  sync.Map // by the name of a binary
	// containers holds the runtime's container statuses; asked is true if fetching them succeeded.
	containers []container
	asked      bool
}

// gather collects from the machine. listed is closed when the API's objects have been listed.
func (n *nodeExport) gather(ctx context.Context, listed <-chan struct{}) {
	// Report the files that exceeded the size limit or could not be written.
	defer func() { n.export.miss(n.Name, n.share.Err()) }()
	n.engine()
	if n.Runtime == nil {
		n.console(ctx)
		n.copyConfig(ctx, n.Config)
		return
	}
	n.readHistory(ctx)
	n.startAtReset(ctx)
	n.console(ctx)
	var background sync.WaitGroup
	if n.State == provider.StateRunning {
		// Query the container runtime in the background, because it may hang.
		background.Go(func() { n.containerStates(ctx) })
		for _, s := range n.sources() {
			n.command(ctx, s)
		}
	}
	runtimeConfig, err := n.Runtime.ConfigPaths()
	n.export.miss(n.file("config"), err)
	if paths := slices.Concat(config, n.Config, runtimeConfig); n.State == provider.StateRunning {
		n.packConfig(ctx, paths)
	} else {
		n.copyConfig(ctx, paths)
	}
	n.podLogs(ctx)
	background.Wait()
	if n.hasHistory && n.Role == string(nodespec.RoleControlPlane) {
		<-listed // or an object that is deleted meanwhile would be in neither list
		n.readDeleted(ctx)
	}
}

func (n *nodeExport) file(name string) string { return path.Join(n.dir, name) }

// find records a problem on this machine for the summary.
func (n *nodeExport) find(f finding) {
	f.Node = n.Name
	n.export.find(f)
}

// place returns where one of the machine's files has a text.
func (n *nodeExport) place(file, text string) diagnose.Place {
	return diagnose.Place{File: n.file(file), Find: text}
}

// console exports the output of the machine's init process.
func (n *nodeExport) console(ctx context.Context) {
	text := &collect.End{Most: maxJournalSize}
	err := n.export.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: n.since}, text)
	n.share.Put(n.file(consoleFile), text.Bytes(), maxJournalSize, collect.Tail)
	n.export.miss(n.file(consoleFile), err)
}

// command runs a command in the node and saves its output.
func (n *nodeExport) command(ctx context.Context, s source) {
	text := &collect.End{Most: s.limit}
	err := n.run(ctx, s.args, text)
	kept := n.share.Put(n.file(s.file), text.Bytes(), s.limit, collect.Tail)
	n.export.miss(n.file(s.file), err)
	if s.file == deniedFile { // a hidden value, such as "username", may be one of its keys
		kept = text.Bytes()
	}
	if s.read != nil && len(kept) > 0 {
		s.read(n, kept)
	}
}

// resettable is the output of a command that may run again.
type resettable interface {
	io.Writer
	Reset()
}

// run executes a command in the node. If a binary times out in all attempts, it hangs, and its later
// commands get only one.
func (n *nodeExport) run(ctx context.Context, args []string, stdout resettable) error {
	try := retry
	if _, hangs := n.hanging.Load(args[0]); hangs {
		try = within
	}
	err := try(ctx, commandTimeout, func(ctx context.Context) error {
		stdout.Reset()
		return n.export.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdout: stdout})
	})
	if err != nil && isTransient(err) {
		n.hanging.Store(args[0], true)
	}
	return err
}

// packConfig exports files and directories of a running node with one command. Docker starts a process
// for each copy, and 20 copies from each node made other specs' probes time out on a busy host.
func (n *nodeExport) packConfig(ctx context.Context, paths []string) {
	n.export.miss(n.file("config"), within(ctx, commandTimeout, func(ctx context.Context) error {
		return n.unpackRun(ctx, append(call("pack_files"), paths...), n.saveConfig)
	}))
}

// copyConfig exports files and directories of a machine that is stopped, or has no shell.
func (n *nodeExport) copyConfig(ctx context.Context, paths []string) {
	for _, file := range paths {
		err := n.unpackCopy(ctx, file, func(name string, content io.Reader) {
			n.saveConfig(path.Join(path.Dir(file), name), content)
		})
		n.export.miss(n.file(path.Join("config", file)), err)
	}
}

func (n *nodeExport) saveConfig(file string, content io.Reader) {
	name := n.file(path.Join("config", file))
	text := &collect.End{Most: maxFileSize}
	_, err := io.Copy(text, content)
	n.share.Put(name, text.Bytes(), maxFileSize, collect.Tail)
	n.export.miss(name, err)
}

// containerStates exports the runtime's container statuses. It omits container configuration, which
// includes environment variables.
func (n *nodeExport) containerStates(ctx context.Context) {
	var states bytes.Buffer
	// An attempt fails if a container is removed between listing and inspection.
	err := wait.Backoff{Tries: attempts}.Retry(ctx, func() error {
		states.Reset()
		return n.inspectAll(ctx, &states)
	})
	found, perr := parseContainers(states.Bytes())
	err = errors.Join(err, perr)
	n.export.miss(n.file(containersFile), err)
	for i, c := range found {
		if c.Message != "" && n.export.withholds() { // it may be the end of the container's log
			found[i].Message = ""
		}
	}
	n.share.Put(n.file(containersFile), indented(append([]container{}, found...)), maxFileSize, collect.Head)
	n.containers, n.asked = found, err == nil
}

// inspectAll runs "crictl inspect" on all containers and writes the output to the given buffer.
func (n *nodeExport) inspectAll(ctx context.Context, states *bytes.Buffer) error {
	var ids bytes.Buffer
	if err := n.run(ctx, slices.Concat(n.Runtime.CrictlCommand, []string{"ps", "--all", "--quiet"}), &ids); err != nil {
		return err
	}
	list := bytes.Fields(ids.Bytes())
	if len(list) == 0 {
		return nil
	}
	args := slices.Concat(n.Runtime.CrictlCommand, []string{"inspect", "--output", "json"})
	for _, id := range list[:min(len(list), maxContainers)] {
		args = append(args, string(id))
	}
	return n.run(ctx, args, states)
}
