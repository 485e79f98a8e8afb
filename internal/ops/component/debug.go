package component

import (
	"bytes"
	"cmp"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// DebugOptions configures Debug.
type DebugOptions struct {
	Cluster, Component string
	// Node is the node to debug. It defaults to the first node that runs the component, preferring
	// nodes where the user has replaced the component's binary.
	Node string
	// Port is the port on 127.0.0.1, or 0 for any free port.
	Port int
	// Delve is the path of a Linux build of Delve. By default, Debug builds one.
	Delve string
	// Attached is called when clients can connect.
	Attached func(Session) error
}

// Session describes an attached debugger.
type Session struct {
	Node      string `json:"node"`
	Component string `json:"component"`
	Address   string `json:"address"`
}

// Debuggable returns the names of the components that Debug can attach to.
func Debuggable() []string {
	return xslices.Map(xslices.Filter(table, component.isProcess), func(c component) string { return c.name })
}

// delveSocket is a Unix socket, so that pods cannot connect to Delve.
const delveSocket = agentapi.StagedDir + "/dlv.sock"

// detachTime lets Delve remove its breakpoints.
const detachTime = 10 * time.Second

// debugger is the state of one Debug call.
type debugger struct {
	*node
	component component
	opt       DebugOptions
	peers     []*node // the other nodes that compete for the component's leader lease
	changed   []*node // the nodes that have a session
	pid       string
}

// Debug attaches Delve to a component and serves debugger clients until ctx is done or Delve exits.
// The cluster stays locked meanwhile. If this process dies, the node detaches Delve.
func Debug(ctx context.Context, env *cluster.Env, opt DebugOptions) error {
	c, err := componentOf(nodespec.Replacement{Name: opt.Component})
	if err == nil && !c.isProcess() {
		err = &cluster.InputError{Err: fmt.Errorf("cannot attach to %s: it is not a daemon; a new process is started for each container or pod", c.name)}
	}
	if err != nil {
		return err
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(opt.Port))
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return cluster.PreconditionError(err, "choose another port with --port")
	}
	defer listener.Close()
	d := &debugger{component: c, opt: opt}
	how := change.Options{Kind: changespec.Debug, Cluster: opt.Cluster}
	_, err = change.Run(ctx, env, how, func(ctx context.Context, locked *change.Change) error {
		return d.run(ctx, locked, listener)
	})
	return err
}

func (d *debugger) run(ctx context.Context, c *change.Change, listener net.Listener) error {
	if err := d.choose(ctx, c.Env, c.Machines); err != nil {
		return err
	}
	if err := steps.InOrder(ctx, d.findProcess, d.checkDebugInfo); err != nil {
		return err
	}
	// Give Delve its own context, so that canceling ctx does not kill it before it has detached.
	delve, kill := context.WithCancel(context.WithoutCancel(ctx))
	defer kill()
	err := steps.InOrder(ctx, d.stageDelve, d.protect, func(ctx context.Context) error { return d.serve(ctx, delve, listener) })
	return errors.Join(err, d.restore(ctx))
}

// choose selects the node to debug.
func (d *debugger) choose(ctx context.Context, env *cluster.Env, machines []cluster.Node) error {
	machines = xslices.Filter(machines, func(m cluster.Node) bool { return m.State == provider.StateRunning || m.Name == d.opt.Node })
	nodes, err := openNodes(ctx, env, machines, nil)
	if err != nil {
		return err
	}
	runs := xslices.Filter(nodes, func(n *node) bool { return d.component.unusedOn(n) == "" })
	at := max(0, slices.IndexFunc(runs, func(n *node) bool { _, ok := n.replacement(d.component.name); return ok }))
	if d.opt.Node != "" {
		at = slices.IndexFunc(runs, func(n *node) bool { return n.Name == d.opt.Node })
	}
	switch {
	case len(runs) == 0:
		return &cluster.InputError{Err: fmt.Errorf("none of the running nodes uses %s", d.component.name)}
	case at < 0:
		return &cluster.InputError{Err: fmt.Errorf("%s does not run %s", d.opt.Node, d.component.name)}
	}
	d.node = runs[at]
	if d.component.elected {
		d.peers = slices.Delete(runs, at, at+1)
	}
	return nil
}

func (d *debugger) findProcess(ctx context.Context) error {
	reply, err := agentclient.Call(ctx, d.Node, agentapi.StepPID.With(d.component.daemon()))
	if err != nil {
		return err
	}
	if reply.PID == 0 {
		return cluster.PreconditionError(fmt.Errorf("%s is not running on %s", d.component.name, d.Name), "find the cause: kluster export logs")
	}
	d.pid = strconv.Itoa(reply.PID)
	return nil
}

// exec runs a command in the node.
func (d *debugger) exec(ctx context.Context, cmd provider.Command, args ...string) error {
	cmd.Args = args
	return d.Exec(ctx, cmd)
}

func (d *debugger) checkDebugInfo(ctx context.Context) error {
	f, err := elf.NewFile(readerAt(func(p []byte, offset int64) (int, error) {
		var out bytes.Buffer
		err := d.exec(ctx, provider.Command{Stdout: &out}, "dd", "if=/proc/"+d.pid+"/exe", "iflag=skip_bytes,count_bytes", "status=none",
			fmt.Sprint("skip=", offset), fmt.Sprint("count=", len(p)))
		if err != nil {
			return 0, err
		}
		return bytes.NewReader(out.Bytes()).ReadAt(p, 0)
	}))
	if err != nil {
		return fmt.Errorf("reading the binary of %s: %w", d.component.name, err)
	}
	if f.Section(".debug_info") == nil && f.Section(".zdebug_info") == nil {
		return cluster.PreconditionError(fmt.Errorf("%s on %s has no debug information", d.component.name, d.Name),
			"install a debug build first: kluster component set --debug %s=PATH", d.component.name)
	}
	return nil
}

type readerAt func(p []byte, offset int64) (int, error)

func (f readerAt) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func (d *debugger) stageDelve(ctx context.Context) error {
	host, err := d.env.Provider.Host(ctx)
	if err != nil {
		return err
	}
	source := Source{"dlv", d.opt.Delve}
	if source.Path == "" {
		if source.Path, err = findDelve(ctx, d.env.CacheDir, host.Arch, d.env.Reporter); err != nil {
			return err
		}
	}
	delve, err := Open(ctx, []Source{source}, Build{Arch: host.Arch}, d.env.Reporter)
	if err != nil {
		return err
	}
	defer delve.Close()
	return imageparts.Stage(ctx, "Delve", d.Node, imageparts.File{Name: source.Name, Content: delve[0].content})
}

// protect keeps the component from being killed while it is paused at a breakpoint. It restarts a
// static pod without liveness probes, startup probes or leader election. If the component used
// leader election, its other replicas are stopped.
func (d *debugger) protect(ctx context.Context) (err error) {
	c := d.component
	detach := agentapi.StepStopBinary.With(agentapi.StopBinary{Path: staged("dlv"), Grace: detachTime})
	if !c.static {
		return d.hold(ctx, d.node, nil, detach)
	}
	step := d.env.Reporter.Step("Restarting "+c.name+" without probes", 0)
	defer func() { step.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, rollbackTimeout, fmt.Errorf("timed out after %v", rollbackTimeout))
	defer cancel()
	var flags []string
	if c.elected {
		flags = []string{"--leader-elect=false"}
	}
	manifest, err := d.patchManifest(ctx, c, debugPatch, flags...)
	if err != nil {
		return err
	}
	for _, peer := range d.peers {
		if err := d.hold(ctx, peer, []agentapi.Edit{agentapi.Remove(agentapi.Manifest(c.name))}); err != nil {
			return err
		}
		if _, err := peer.session.Call(ctx, c.restartStep()); err != nil {
			return fmt.Errorf("stopping %s on %s: %w", c.name, peer.Name, err)
		}
	}
	if err := d.hold(ctx, d.node, manifest, detach, c.undoStep()); err != nil {
		return err
	}
	if err := d.inSession(rollbackTimeout/2).restart(ctx, c, ""); err != nil {
		return err
	}
	return d.findProcess(ctx)
}

// hold edits files in a node for the duration of the debug session.
func (d *debugger) hold(ctx context.Context, n *node, edits []agentapi.Edit, undo ...agentapi.Step) error {
	if err := n.checkMounts(edits); err != nil {
		return err
	}
	d.changed = append(d.changed, n)
	return n.begin(ctx, edits, undo...)
}

// restore detaches Delve and reverts the changes that were made to the nodes for debugging.
func (d *debugger) restore(ctx context.Context) (err error) {
	deleted := errors.Is(context.Cause(ctx), clusterlock.ErrLockLost)
	step := d.env.Reporter.Step("Detaching from "+d.component.name, 0)
	defer func() { step.End(err) }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	for _, n := range slices.Backward(d.changed) {
		err = errors.Join(err, n.rollBack(ctx))
	}
	if deleted {
		return nil
	}
	d.unstage(ctx)
	if err == nil && d.component.static && len(d.changed) > 0 {
		err = d.afterSession(rollbackTimeout/2).await(ctx, d.component, "")
	}
	return err
}

var errClientQuit = errors.New("a client stopped the debugger")

// serve runs Delve in the node and forwards the listener's connections to Delve.
func (d *debugger) serve(parent, delve context.Context, listener net.Listener) error {
	var group sync.WaitGroup
	defer group.Wait()
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	context.AfterFunc(ctx, func() { listener.Close() })
	listening := make(firstWrite, 1)
	go func() {
		err := d.exec(delve, provider.Command{Stdout: listening}, staged("dlv"), "attach", d.pid,
			"--headless", "--continue", "--accept-multiclient", "--check-go-version=false", "--listen=unix:"+delveSocket)
		if failed, ok := errors.AsType[*provider.ExecError](err); ok {
			err = failure.New("the debugger exited", failure.Output(failed.Output))
		}
		cancel(cmp.Or(err, errClientQuit))
	}()
	select {
	case <-listening:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := d.opt.Attached(Session{d.Name, d.component.name, listener.Addr().String()}); err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return apicall.Ignore(wait.CauseOr(ctx, err), func(err error) bool { return errors.Is(err, errClientQuit) })
		}
		group.Go(func() {
			defer conn.Close()
			if err := checkPeer(ctx, conn); err != nil { // a debugger client is root in the node
				d.env.Reporter.Note("refused a debugger client: %v", err)
				return
			}
			// Ignore the error: the user's debugger client reports a broken connection itself.
			_ = d.exec(ctx, provider.Command{Stdin: conn, Stdout: conn}, "socat", "-", "UNIX-CONNECT:"+delveSocket)
		})
	}
}

// firstWrite signals that a command has written output.
type firstWrite chan struct{}

func (w firstWrite) Write(p []byte) (int, error) {
	wait.Nudge(w)
	return len(p), nil
}
