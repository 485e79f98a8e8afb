// Package load loads container images into the nodes of a cluster.
//
// Each node reports the layers that it has, and receives a stream with the missing ones. The image's name
// comes last in the stream, so an interrupted load never tags an incomplete image. containerd and CRI-O
// unpack the layers as they arrive. Docker Engine loads an archive whose layers are named pipes.
//
// When you run as root on the Docker host, kluster reads layers directly from Docker's storage. Otherwise it
// uses "docker save", which is slower for large images.
//
// /var/lib/kubelet/kluster/missed-loads has a JSON file, version 1, for each load that happened while the
// node was down. Its "names" are the images that the next start copies. /var/lib/kubelet/kluster/loaded
// has such a file for each load that the node has received, or that its snapshot had.
package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// Options selects the images to load and the target nodes. Exactly one of Images, Archive and
// Layout must be set.
type Options struct {
	Cluster string
	// Nodes are the target nodes. Empty means all nodes except load balancers.
	Nodes []string
	// Images lists names of images in the container engine. Archive is the path of an image
	// archive, and Layout is the path of an OCI layout directory. Name is the name to give to an
	// untagged image in the archive or layout.
	Images                []string
	Archive, Layout, Name string
	// Pull gets the Images that the container engine lacks from their registries.
	Pull bool
	// Verify enables a final check that the nodes have the images.
	Verify bool
}

// Run loads images into nodes in parallel, sending each node only its missing layers. A node that
// fails gets none of the images and does not affect the other nodes. See Send for nodes that are down.
func Run(ctx context.Context, env *cluster.Env, opt Options) (err error) {
	defer func() { err = orInterrupted(ctx, err) }()
	c, err := cluster.Open(ctx, env, opt.Cluster)
	if err != nil {
		return err
	}
	targets, err := Targets(c, opt.Nodes)
	if err != nil {
		return err
	}
	if n, found := xslices.Find(targets, isDown); found && len(opt.Nodes) > 0 {
		return downError(n)
	}
	src, err := Open(ctx, env, opt)
	if err != nil {
		return err
	}
	if err := Send(ctx, env, targets, src, opt.Verify, env.Reporter); err != nil {
		return err
	}
	if !warnOfPullPolicies(ctx, c, src) {
		WarnOfLatest(env.Reporter, src)
	}
	return nil
}

// WarnOfLatest warns about images tagged "latest", which pods pull by default even if loaded.
func WarnOfLatest(reporter status.Reporter, src imagestream.Source) {
	for _, img := range src.Images() {
		// Warn about the "latest" tag only if the image has no other tag that pods could use.
		tags := slices.DeleteFunc(slices.Clone(img.Names), isDigestName)
		if len(tags) > 0 && !slices.ContainsFunc(tags, func(name string) bool { return !strings.HasSuffix(name, ":latest") }) {
			reporter.Note(imagestream.LatestWarning, tags[0])
		}
	}
}

// Send loads the images from src into the target nodes. One that is stopped or paused gets a record of
// what it has missed, and a warning names it.
func Send(ctx context.Context, env *cluster.Env, targets []cluster.Node, src imagestream.Source, check bool, reporter status.Reporter) error {
	runtimeOf := func(ctx context.Context, n cluster.Node) (cri.Runtime, error) {
		return n.Runtime(ctx)
	}
	up, down, err := splitByState(ctx, env, targets)
	if err != nil {
		return err
	}
	l := &loader{env: env, runtimeOf: runtimeOf, src: src, checked: map[v1.Hash]bool{}, reporter: reporter}
	if err := l.load(ctx, up, check); err != nil {
		return err
	}
	if err := RecordLoaded(ctx, up, namesIn(src)); err != nil {
		return err
	}
	if err := ForgetMissed(ctx, up, namesIn(src)); err != nil {
		return err
	}
	return recordMissed(ctx, env, down, src)
}

// SendToMembers is like Send, for nodes whose configurations have been read.
func SendToMembers(ctx context.Context, env *cluster.Env, members []apiservers.Member, src imagestream.Source, reporter status.Reporter) error {
	runtimes := map[string]string{}
	for _, m := range members {
		runtimes[m.Name] = m.NodeConf.Runtime
	}
	runtimeOf := func(_ context.Context, n cluster.Node) (cri.Runtime, error) { return cri.Get(runtimes[n.Name]) }
	l := &loader{env: env, runtimeOf: runtimeOf, src: src, checked: map[v1.Hash]bool{}, reporter: reporter}
	if err := l.load(ctx, apiservers.MachinesIn(members), false); err != nil {
		return err
	}
	return RecordLoaded(ctx, apiservers.MachinesIn(members), namesIn(src))
}

// SendCopies is like Send for copies of a cluster's own images, which do not count as loaded. The running nodes
// must use the given runtime, or be switching to it.
func SendCopies(ctx context.Context, env *cluster.Env, nodes []cluster.Node, runtime cri.Runtime, src imagestream.Source, reporter status.Reporter) error {
	runtimeOf := func(context.Context, cluster.Node) (cri.Runtime, error) { return runtime, nil }
	l := &loader{env: env, runtimeOf: runtimeOf, src: src, checked: map[v1.Hash]bool{}, reporter: reporter}
	return l.load(ctx, nodes, false)
}

func (l *loader) load(ctx context.Context, targets []cluster.Node, check bool) (err error) {
	defer func() { err = orInterrupted(ctx, err) }()
	if err := l.inspectNodes(ctx, targets); err != nil {
		return err
	}
	if err := l.open(ctx, l.targets); err != nil {
		return l.abort(err)
	}
	defer func() { l.close() }()
	if err := l.checkSpace(); err != nil {
		return err
	}
	err = l.send(ctx, l.sendByRegistry(ctx))
	for _, fallback := range []func(*target, *loader){(*target).useNativeImport, (*target).useAllLayers} {
		if again := l.retryTargets(fallback); err == nil && len(again) > 0 {
			if err = l.open(ctx, again); err == nil {
				err = l.send(ctx, again)
			}
		}
	}
	for _, t := range l.targets {
		if err == nil && t.err == nil && check {
			t.err = l.verify(ctx, t)
		}
		t.step.End(t.result())
	}
	if err != nil {
		return err
	}
	return l.failures()
}

// orInterrupted replaces err with the cancellation cause if ctx is done, because the container
// engine's error for an aborted call would be misleading.
func orInterrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Targets returns the named nodes or, if names is empty, all nodes except load balancers.
func Targets(c *cluster.Cluster, names []string) ([]cluster.Node, error) {
	if len(names) == 0 {
		return c.Nodes(), nil
	}
	var targets []cluster.Node
	for _, name := range xslices.Distinct(names) {
		n, err := c.Machine(name)
		if err != nil {
			return nil, err
		}
		if n.IsLoadBalancer() {
			return nil, &cluster.InputError{Err: fmt.Errorf("%s is the load balancer and cannot run containers", name)}
		}
		targets = append(targets, n)
	}
	return targets, nil
}

// Open opens the image source selected by opt.
func Open(ctx context.Context, env *cluster.Env, opt Options) (imagestream.Source, error) {
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return nil, err
	}
	if opt.Pull {
		if err := PullMissing(ctx, env, opt.Images); err != nil {
			return nil, err
		}
	}
	want := v1.Platform{OS: "linux", Architecture: host.Arch}
	var src imagestream.Source
	switch {
	case opt.Archive != "":
		src, err = imagestream.Archive(ctx, opt.Archive, opt.Name, want)
	case opt.Layout != "":
		src, err = imagestream.Layout(ctx, opt.Layout, opt.Name, want)
	default:
		src, err = newEngineSource(ctx, env, opt.Images, want)
	}
	if err == nil {
		addDigestNames(src)
	} else if ctx.Err() == nil && !errors.Is(err, provider.ErrUnavailable) {
		err = &cluster.InputError{Err: err}
	}
	return src, err
}

// loader holds the state of one load.
type loader struct {
	runtimeOf func(context.Context, cluster.Node) (cri.Runtime, error)
	env       *cluster.Env
	src       imagestream.Source
	// files holds the open layer files. It is nil unless the source supports concurrent reads.
	files   imagestream.Opened
	targets []*target
	// unlisted holds the errors of the nodes whose images could not be listed. They are not targets.
	unlisted []error
	// checked holds the layers whose digests were already verified on the host.
	checked  map[v1.Hash]bool
	reporter status.Reporter
}

// target is a node that receives images.
type target struct {
	node    cluster.Node
	runtime cri.Runtime
	step    status.Step
	held    imagestream.Held
	missing map[v1.Hash]bool // layer digests
	// upToDate is true if the node already has all the images.
	upToDate bool
	// imports selects the container runtime's own import command, which is a slower fallback.
	imports bool
	err     error

	feed   *feed // used by sendAll
	stream *imagestream.Stream
}

// command returns the command that reads the image stream in the node.
func (t *target) command() []string {
	if t.imports && len(t.runtime.ImportCommand) > 0 {
		return t.runtime.ImportCommand
	}
	return t.runtime.LoadCommand
}

func (t *target) result() error {
	if t.err == nil && t.upToDate {
		return status.Skip("already present")
	}
	return t.err
}

// inspectNodes queries every node for its images and layers and sets l.targets.
func (l *loader) inspectNodes(ctx context.Context, nodes []cluster.Node) error {
	all := l.src.Images()
	for _, t := range xslices.ParallelMap(nodes, func(n cluster.Node) *target { return l.inspect(ctx, n) }) {
		if t.err != nil {
			l.unlisted = append(l.unlisted, t.err)
		} else {
			l.targets = append(l.targets, t)
		}
	}
	if len(l.targets) == 0 {
		return l.failures()
	}
	if err := l.dropDigestNames(); err != nil {
		return err
	}
	for _, t := range l.targets {
		t.missing = t.held.Missing(all)
		t.upToDate = !slices.ContainsFunc(all, func(img *imagestream.Image) bool { return !t.held.Has(img) })
		t.step = l.reporter.Step("Loading images into "+t.node.Name, 0)
	}
	return nil
}

func (l *loader) inspect(ctx context.Context, n cluster.Node) *target {
	t := &target{node: n, step: status.Discard}
	if t.runtime, t.err = l.runtimeOf(ctx, n); t.err == nil {
		t.held, t.err = l.held(ctx, t)
	}
	return t
}

// held returns the images and layers that a node already has.
func (l *loader) held(ctx context.Context, t *target) (imagestream.Held, error) {
	return runtimestore.Store{Node: t.node, Runtime: t.runtime}.List(ctx)
}

// spaceFactor is the ratio of required disk space to layer size. A runtime may store each layer
// twice, at least temporarily: once as a blob and once unpacked.
const spaceFactor = 2

// checkSpace checks that every node has enough disk space before anything is sent.
func (l *loader) checkSpace() error {
	for _, t := range l.targets {
		need, known := imagestream.Bytes(l.src.Images(), t.missing)
		if need *= spaceFactor; known && t.held.Free >= 0 && need > t.held.Free {
			name := t.node.Name
			return l.abort(withSpaceHints(fmt.Errorf("not enough disk space on %s: %s free, %s required", name, status.Size(t.held.Free), status.Size(need)), name))
		}
	}
	return nil
}

// abort marks every node's progress step as failed with err. It is called before anything is sent.
func (l *loader) abort(err error) error {
	for _, t := range l.targets {
		t.step.End(err)
	}
	return err
}

func withSpaceHints(err error, node string) error {
	return failure.With(err, failure.Hint("remove unused images: kluster exec %s -- crictl rmi --prune", node),
		failure.Hint("check the free space on the container engine's disk, which all nodes share: kluster doctor"))
}

// open opens the missing layers, if the source supports concurrent reads.
func (l *loader) open(ctx context.Context, targets []*target) error {
	l.close()
	src, ok := l.src.(imagestream.Opener)
	if !ok || !slices.ContainsFunc(targets, func(t *target) bool { return !t.upToDate }) {
		return nil
	}
	files, err := src.Open(ctx, missing(targets))
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the images: %w", err)
	}
	l.files = files
	return nil
}

func (l *loader) close() {
	if l.files != nil {
		_ = l.files.Close() // opened read-only
		l.files = nil
	}
}

// missing returns the layers that at least one target is missing.
func missing(targets []*target) map[v1.Hash]bool {
	all := map[v1.Hash]bool{}
	for _, t := range targets {
		maps.Copy(all, t.missing)
	}
	return all
}

func (l *loader) send(ctx context.Context, targets []*target) error {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t *target) bool { return t.upToDate })
	if len(targets) == 0 {
		return nil
	}
	var err error
	if l.files != nil {
		err = l.sendEach(ctx, targets)
	} else {
		err = l.sendAll(ctx, targets)
	}
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case err != nil:
		err = fmt.Errorf("reading the images: %w", err)
	case l.files != nil:
		return l.findCorruptLayers(ctx, targets)
	default:
		return nil
	}
	for _, t := range targets {
		if t.err != nil {
			t.err = err
		}
	}
	return err
}

// run runs the node's import command with the stream as stdin. If ctx is canceled, the command gets
// a grace period (exitGrace) before it is killed.
func (l *loader) run(ctx context.Context, t *target, stream io.Reader) error {
	ending, end := withGracePeriod(ctx, exitGrace)
	defer end()
	err := t.node.Exec(ending, provider.Command{Args: t.command(), Stdin: stream, Bulk: true})
	return importError(t.node.Name, err)
}

// exitGrace is how long an interrupted import command may take to clean up before it is killed. The
// next load removes anything that it leaves behind.
const exitGrace = 10 * time.Second

// withGracePeriod returns a context that outlives ctx. When ctx is canceled, the returned context
// is canceled after the given delay.
func withGracePeriod(ctx context.Context, by time.Duration) (later context.Context, end func()) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(by, func() { cancel(context.Cause(ctx)) })
		context.AfterFunc(later, func() { timer.Stop() })
	})
	return later, func() { stop(); cancel(nil) }
}

// importError wraps a node's import error and adds hints if its disk is full.
func importError(node string, err error) error {
	if err == nil {
		return nil
	}
	wrapped := fmt.Errorf("importing images into %s: %w", node, err)
	if failed, ok := errors.AsType[*provider.ExecError](err); ok && strings.Contains(failed.Output, "no space left on device") {
		return withSpaceHints(fmt.Errorf("%s has no disk space left: %w", node, wrapped), node)
	}
	return wrapped
}

// retryTargets switches the failed nodes to a fallback way of loading, and returns them for a
// retry. It skips a node if its disk is full or if the fallback would make no difference.
func (l *loader) retryTargets(fallback func(*target, *loader)) []*target {
	var again []*target
	for _, t := range l.targets {
		if t.err == nil || t.upToDate || len(failure.Hints(t.err)) > 0 {
			continue
		}
		before := t.plan()
		if fallback(t, l); t.plan() != before {
			again = append(again, t)
		}
	}
	return again
}

// plan returns a fingerprint of how the node will be loaded, to avoid identical retries.
func (t *target) plan() string { return fmt.Sprint(len(t.missing), t.command()) }

// useNativeImport falls back to the runtime's native import command. Some layers can only be
// imported that way.
func (t *target) useNativeImport(*loader) { t.imports = true }

// useAllLayers falls back to sending every layer, in case the node garbage-collected one of its
// existing layers during the load.
func (t *target) useAllLayers(l *loader) { t.missing = imagestream.Held{}.Missing(l.src.Images()) }

// Timing for the verify method. It polls because some runtimes register images asynchronously.
const (
	verifyTime = 15 * time.Second
	verifyPoll = 250 * time.Millisecond
)

// verify checks that the node lists each image with the expected digest.
func (l *loader) verify(ctx context.Context, t *target) error {
	deadline := time.Now().Add(verifyTime)
	for {
		held, err := l.held(ctx, t)
		if err == nil {
			err = held.Check(l.src.Images())
		}
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || !wait.For(ctx, verifyPoll) {
			return fmt.Errorf("verifying images on %s: %w", t.node.Name, err)
		}
	}
}

func (l *loader) failures() error {
	all := slices.Clone(l.unlisted)
	for _, t := range l.targets {
		all = append(all, t.err)
	}
	return errors.Join(all...)
}
