package reset

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

//go:embed store.sh
var storeScript string

// archiveOf returns the file in a node that holds a checkpoint's copy of a volume.
func archiveOf(checkpointID string, v localvolume.Volume) string {
	return nodespec.CheckpointDir + "/volumes/" + checkpointID + v.Dir + ".tar"
}

// store calls a function of store.sh in a node.
func (t *target) store(ctx context.Context, n apiservers.Member, stdin io.Reader, args ...string) ([]byte, error) {
	args = append([]string{nodespec.CheckpointDir}, args...)
	var out bytes.Buffer
	if err := n.Script(ctx, storeScript, provider.Command{Args: args, Stdin: stdin, Stdout: &out}); err != nil {
		return nil, fmt.Errorf("%s: %w", n.Name, err)
	}
	return out.Bytes(), nil
}

// CheckName returns an error if name is not a valid checkpoint name. The empty name is valid.
func CheckName(name string) error {
	if name == "" || snapshotfmt.CheckName(name) == nil {
		return nil
	}
	return failure.New(fmt.Sprintf(`invalid checkpoint name %q: must be up to 100 letters, digits, "-" or "_", starting with a letter or digit`, name), failure.Exit(failure.CodeUsage))
}

// List returns a cluster's checkpoints, newest first.
func List(ctx context.Context, env *cluster.Env, name string) ([]Info, error) {
	t, err := open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	if err := cluster.RequireRunning(t.nodes[0].Node); err != nil {
		return nil, fmt.Errorf("cannot read the checkpoints: %w", err)
	}
	return t.list(ctx)
}

// Including returns the names of the checkpoints that cannot be restored without a node.
func Including(ctx context.Context, env *cluster.Env, clusterName string, n cluster.Node) ([]string, error) {
	t, err := find(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	t.nodes = xslices.Filter(t.nodes, isRunning)
	all, err := t.list(ctx)
	var names []string
	for _, info := range all {
		if info.node(n.Name).containerID() == n.ID {
			names = append(names, info.Name)
		}
	}
	return names, err
}

func isRunning(n apiservers.Member) bool { return n.State == provider.StateRunning }

// holders returns the nodes that may store checkpoints. They are saved on the first control plane, but
// a node that is added later can take that place.
func (t *target) holders() []apiservers.Member {
	return xslices.Filter(t.controlPlanes(), func(n apiservers.Member) bool { return n.ID == t.nodes[0].ID || isRunning(n) })
}

func (t *target) list(ctx context.Context) ([]Info, error) {
	all := []Info{}
	for _, n := range t.holders() {
		out, err := t.store(ctx, n, nil, "list")
		if err != nil {
			return nil, fmt.Errorf("listing checkpoints: %w", err)
		}
		all = append(all, parseList(out)...)
	}
	return all, nil
}

// fetch returns the output of a function of store.sh on the first node that has a checkpoint.
func (t *target) fetch(ctx context.Context, function, name string) ([]byte, error) {
	for _, n := range t.holders() {
		out, err := t.store(ctx, n, nil, function, name)
		if err != nil || len(out) > 0 {
			return out, err
		}
	}
	return nil, nil
}

func (t *target) remove(ctx context.Context, from []apiservers.Member, name string) error {
	return xslices.Parallel(ctx, from, func(ctx context.Context, n apiservers.Member) error {
		_, err := t.store(ctx, n, nil, "remove", name)
		return err
	})
}

// parseList parses lines that hold a checkpoint's name and the first line of its file.
func parseList(out []byte) []Info {
	all := []Info{}
	for line := range bytes.Lines(out) {
		name, head, _ := bytes.Cut(line, []byte(" "))
		var i Info
		if json.Unmarshal(head, &i) != nil {
			i = Info{Damaged: true}
		}
		i.Name = string(name)
		all = append(all, i)
	}
	return all
}

// load reads a checkpoint, or the newest one if name is empty.
func (t *target) load(ctx context.Context, name string) (*source, error) {
	return t.loadWith(ctx, "get", name)
}

// loadWith reads a checkpoint by calling the named shell function in store.sh.
func (t *target) loadWith(ctx context.Context, function, name string) (*source, error) {
	if t.nodes[0].State != provider.StateRunning {
		return t.loadInfo(ctx, name)
	}
	out, err := t.fetch(ctx, function, name)
	if err != nil {
		return nil, fmt.Errorf("reading the checkpoint: %w", err)
	}
	if len(out) == 0 {
		return nil, t.notFound(ctx, name)
	}
	workLine, file, _ := bytes.Cut(out, []byte("\n"))
	s, err := decode(file, t.CacheDir)
	if err != nil {
		return nil, err
	}
	s.work = decodeWork(workLine, s.ID)
	s.volumes = s.savedVolumes()
	s.proofID = s.ID
	s.restoreVolume = func(ctx context.Context, v localvolume.Volume) error {
		return v.RestoreInNode(ctx, archiveOf(s.ID, v))
	}
	return s, nil
}

func titleOf(info Info) string { return fmt.Sprintf("checkpoint %q", info.Name) }

// decode parses a checkpoint file: one line of JSON, followed by an etcd snapshot.
func decode(file []byte, scratch string) (s *source, err error) {
	head, db, _ := bytes.Cut(file, []byte("\n"))
	s = &source{}
	if err := json.Unmarshal(head, &s.Info); err != nil {
		return nil, failure.With(fmt.Errorf("the checkpoint is damaged: %w", err), failure.Hint("find it with kluster checkpoint list, and remove it with kluster checkpoint delete"))
	}
	s.title = titleOf(s.Info)
	if s.Version != Version {
		return nil, cluster.PreconditionError(fmt.Errorf("%s has the unknown format version %d", s.title, s.Version), "upgrade kluster")
	}
	if s.db, err = etcddb.Open(bytes.NewReader(db), scratch); err != nil {
		return nil, fmt.Errorf("%s: %w", s.title, err)
	}
	return s, nil
}

func (t *target) put(ctx context.Context, info Info, db []byte) error {
	file := append(append(bytes.TrimSpace(encode.JSON(info)), '\n'), db...)
	_, err := t.store(ctx, t.nodes[0], bytes.NewReader(file), "put", info.Name+".checkpoint", fmt.Sprint(len(file)))
	return err
}

func (t *target) notFound(ctx context.Context, name string) error {
	all, err := t.list(ctx)
	if err != nil {
		return err
	}
	return t.unknown(name, all)
}

func (t *target) unknown(name string, known []Info) error {
	if len(known) == 0 {
		return cluster.PreconditionError(fmt.Errorf("cluster %q has no checkpoint", t.Name), "save one: kluster checkpoint --cluster %s", t.Name)
	}
	err := &cluster.NotFoundError{Kind: "checkpoint", Name: name, Known: xslices.Map(known, func(i Info) string { return i.Name })}
	if name == t.Name {
		return failure.With(err, failure.Hint("to name the cluster, use --cluster %s", name))
	}
	return err
}

// Delete deletes a checkpoint and its copies of the volumes.
func Delete(ctx context.Context, env *cluster.Env, clusterName, name string) error {
	t, err := open(ctx, env, clusterName)
	if err != nil {
		return err
	}
	if err := cluster.RequireRunning(t.nodes[0].Node); err != nil {
		return fmt.Errorf("cannot read the checkpoints: %w", err)
	}
	ctx, unlock, err := t.lock(ctx, changespec.Checkpoint)
	if err != nil {
		return err
	}
	defer unlock()
	if exists, err := t.has(ctx, name); err != nil {
		return err
	} else if !exists {
		return t.notFound(ctx, name)
	}
	if err := t.remove(ctx, t.holders(), name); err != nil {
		return err
	}
	return t.collectGarbage(ctx)
}

func (t *target) has(ctx context.Context, name string) (bool, error) {
	all, err := t.list(ctx)
	_, found := xslices.Find(all, func(i Info) bool { return i.Name == name })
	return found, err
}

// collectGarbage removes the copies of volumes and files of the checkpoints that were replaced,
// deleted or never finished.
func (t *target) collectGarbage(ctx context.Context) error {
	all, err := t.list(ctx)
	if err != nil {
		return err
	}
	ids := strings.Join(xslices.Map(all, func(i Info) string { return i.ID }), " ")
	return xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n apiservers.Member) error {
		_, err := t.store(ctx, n, nil, "keep_copies", ids, agentapi.SnapshotProofPrefix)
		return err
	})
}
