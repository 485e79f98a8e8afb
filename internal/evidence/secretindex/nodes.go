package secretindex

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

// record is what one control plane knows about the Secrets.
type record struct {
	node    provider.Node
	entries []history.Entry
	// isListed is true if the entries have all Secrets that existed while the node ran.
	isListed bool
	err      error
}

// ReadNodes adds the versions that control planes have recorded since the last reset. It needs neither
// the API nor a running node.
func (x *Index) ReadNodes(ctx context.Context, p provider.Provider, controlPlanes []provider.Node) error {
	records := xslices.ParallelMap(controlPlanes, func(n provider.Node) record { return readRecord(ctx, p, n) })

	var errs []error
	var isListed, isUpToDate bool
	for _, r := range records {
		x.addRecord(r, sync.OnceValue(func() keyring { return readKeys(ctx, p, r.node) }))
		if r.err != nil {
			errs = append(errs, fmt.Errorf("cannot read the Secrets that %s has recorded: %w", r.node.Name, r.err))
			continue
		}
		isListed = isListed || r.isListed
		isUpToDate = isUpToDate || r.isListed && r.node.State == provider.StateRunning
	}

	var err error
	if !isUpToDate { // the node that failed may be the only one that ran last
		err = errors.Join(errs...)
	}
	x.update(func() {
		x.nodesErr = err
		x.hasCurrent = x.hasCurrent || isListed && err == nil
	})
	return err
}

func readRecord(ctx context.Context, p provider.Provider, n provider.Node) record {
	r := record{node: n}
	r.err = eachFile(ctx, p, n, path.Join(history.Dir, history.SecretsDir), func(name string, text []byte) {
		r.entries = append(r.entries, history.Parse(text)...)
		r.isListed = r.isListed || name == history.SecretsListedFile
	})
	if !errors.Is(r.err, provider.ErrNotFound) {
		return r
	}

	r.err = nil
	if n.State == provider.StateRunning { // an older agent has recorded only the deleted ones
		r.entries, r.err = nodehistory.DeletedSecrets(ctx, p, n.ID)
	}
	return r
}

// eachFile reads a file or a directory of a node, which need not run. Names start with its last element.
func eachFile(ctx context.Context, p provider.Provider, n provider.Node, at string, visit func(name string, text []byte)) error {
	archive, err := p.CopyFrom(ctx, n.ID, at)
	if err != nil {
		return err
	}
	defer archive.Close()
	return tarstream.Each(archive, func(header *tar.Header, content io.Reader) error {
		text, err := io.ReadAll(content)
		visit(path.Clean(header.Name), text)
		return err
	})
}

func (x *Index) addRecord(r record, keys func() keyring) {
	for _, entry := range r.entries {
		switch {
		case entry.Secret != nil:
			x.addStored(*entry.Secret, keys)
		case entry.Deleted != nil:
			x.addStored(history.Secret{Key: entry.Deleted.Key, Revision: entry.Deleted.Revision, Value: entry.Deleted.Value}, keys)
		}
	}

	// The versions that were replaced after the oldest note of a drop are all there.
	dropped := slices.DeleteFunc(slices.Clone(r.entries), func(e history.Entry) bool { return e.Dropped == "" })
	if len(dropped) > 0 {
		oldest := slices.Min(xslices.Map(dropped, func(e history.Entry) history.Seconds { return e.Time })).Time()
		x.update(func() {
			if oldest.After(x.since) {
				x.since = oldest
			}
		})
	}
}

func (x *Index) addStored(stored history.Secret, keys func() keyring) {
	value := stored.Value
	if isEncrypted(value) {
		value = keys().decrypt(value)
	}

	var secret corev1.Secret
	_, _, err := scheme.Codecs.UniversalDeserializer().Decode(value, nil, &secret)
	if err != nil || len(value) == 0 { // nothing at all would decode as an empty Secret
		name := strings.TrimPrefix(stored.Key, history.SecretsPrefix)
		x.update(func() { x.encrypted.Insert(version{name, strconv.FormatInt(stored.Revision, 10)}) })
		return
	}
	secret.ResourceVersion = strconv.FormatInt(stored.Revision, 10)
	x.add(&secret)
}
