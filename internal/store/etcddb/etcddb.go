// Package etcddb reads and edits an etcd snapshot offline. An etcd snapshot is a bbolt database
// followed by its SHA-256 checksum.
package etcddb

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kluster-project/kluster/internal/base/host"
)

// The "key" bucket has one entry per write. The entry's key is the revision: 8 bytes, '_', 8 bytes,
// and a trailing 't' for a deletion. Its value is an etcd KeyValue message.
const (
	keyBucket, metaBucket = "key", "meta"
	revisionSize          = 17
	keyField, valueField  = 1, 5
	createRevisionField   = 2
	modRevisionField      = 3
	versionField          = 4
)

// compactedKeys are the keys in the "meta" bucket that hold the compaction revision.
var compactedKeys = []string{"scheduledCompactRev", "finishedCompactRev"}

// Entry is a key with its latest value.
type Entry struct {
	Key   string
	Value []byte
	// revision is the entry's bbolt key. rest holds the other fields of etcd's KeyValue protobuf.
	revision, rest []byte
}

// DB is the content of a snapshot.
type DB struct {
	// Revision is the revision of the last write.
	Revision int64
	// Entries is sorted by revision. Callers may modify or remove entries before calling Encode.
	Entries []*Entry

	others         map[string][]pair // all buckets except keyBucket
	dir            string
	size, pageSize int64
}

type pair struct{ key, value []byte }

// reader returns a transaction function that loads the database in f.
func (d *DB) reader(f io.ReaderAt) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		seen, left := map[uint64]bool{}, d.size
		if err := d.checkTree(f, uint64(tx.Cursor().Bucket().Root()), seen); err != nil {
			return err
		}
		err := tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			if len(name) > bolt.MaxKeySize {
				return errors.New("a bucket has an invalid name")
			}
			if b.Root() != 0 { // a small bucket is stored in its parent's page
				if err := d.checkTree(f, uint64(b.Root()), seen); err != nil {
					return err
				}
			}
			d.others[string(name)] = nil
			return b.ForEach(func(key, value []byte) error {
				if left -= int64(len(key) + len(value)); left < 0 {
					return errors.New("the total size of the keys and values exceeds the file size")
				}
				d.others[string(name)] = append(d.others[string(name)], pair{bytes.Clone(key), bytes.Clone(value)})
				return nil
			})
		})
		if err != nil {
			return err
		}
		return d.takeEntries()
	}
}

// takeEntries keeps the latest write of each key.
func (d *DB) takeEntries() error {
	writes, hasKeys := d.others[keyBucket]
	meta, hasMeta := d.others[metaBucket]
	if !hasKeys || !hasMeta {
		return errors.New(`bbolt bucket "key" or "meta" is missing`)
	}
	delete(d.others, keyBucket)
	for _, p := range meta {
		if string(p.key) == compactedKeys[0] {
			d.reach(p.value)
		}
	}
	latest := map[string]*Entry{}
	for _, w := range writes {
		e, err := decode(w.key, w.value)
		if err != nil {
			return err
		}
		d.reach(w.key)
		latest[e.Key] = e
		if len(w.key) > revisionSize {
			delete(latest, e.Key)
		}
	}
	d.Entries = slices.SortedFunc(maps.Values(latest), func(a, b *Entry) int { return bytes.Compare(a.revision, b.revision) })
	return nil
}

// Add writes a key that the database does not have.
func (d *DB) Add(key string, value []byte) {
	d.Revision++
	e := &Entry{Key: key, Value: value, revision: revisionKey(d.Revision)}
	e.setNumber(createRevisionField, d.Revision)
	e.setNumber(modRevisionField, d.Revision)
	e.setNumber(versionField, 1)
	d.Entries = append(d.Entries, e)
}

// setNumber sets a field by appending it: protobuf uses a field's last occurrence.
func (e *Entry) setNumber(field protowire.Number, value int64) {
	e.rest = protowire.AppendTag(e.rest, field, protowire.VarintType)
	e.rest = protowire.AppendVarint(e.rest, uint64(value))
}

// Bump raises Revision so that old watches fail with 410 Gone instead of missing changes. It uses
// the current time, so that two restores of one snapshot get different revisions. The unit is
// microseconds, because nanoseconds would lose precision in JSON.
func (d *DB) Bump(now time.Time) {
	const etcdAdvice = 1_000_000_000 // increment to use if the clock is behind Revision
	if now.UnixMicro() > d.Revision {
		d.Revision = now.UnixMicro()
	} else {
		d.Revision += etcdAdvice
	}
}

// Renumber gives every entry a new revision, above d.Revision. This changes every object's
// resourceVersion, so a client that relists does not mistake its cached copy for the current one.
func (d *DB) Renumber() {
	for _, e := range d.Entries {
		d.Revision++
		e.revision = revisionKey(d.Revision)
		e.setNumber(modRevisionField, d.Revision)
	}
}

func revisionKey(revision int64) []byte {
	key := make([]byte, revisionSize)
	binary.BigEndian.PutUint64(key, uint64(revision))
	key[8] = '_'
	return key
}

func (d *DB) reach(revision []byte) {
	if len(revision) >= revisionSize {
		d.Revision = max(d.Revision, int64(binary.BigEndian.Uint64(revision)))
	}
}

func decode(revision, message []byte) (*Entry, error) {
	e := &Entry{revision: revision}
	for len(message) > 0 {
		field, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		switch field {
		case keyField:
			e.Key, _ = protowire.ConsumeString(message[1:size])
		case valueField:
			e.Value, _ = protowire.ConsumeBytes(message[1:size])
		default:
			e.rest = append(e.rest, message[:size]...)
		}
		message = message[size:]
	}
	return e, nil
}

func (e *Entry) encode() []byte {
	message := protowire.AppendString(protowire.AppendTag(nil, keyField, protowire.BytesType), e.Key)
	message = append(message, e.rest...)
	return protowire.AppendBytes(protowire.AppendTag(message, valueField, protowire.BytesType), e.Value)
}

// Encode returns an etcd snapshot of Entries. Each entry keeps its revision, and history is
// compacted up to Revision.
func (d *DB) Encode() ([]byte, error) {
	f, err := host.Scratch(d.dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var data []byte
	err = withBolt(f, false, func(db *bolt.DB) error {
		if err := db.Update(d.write); err != nil {
			return err
		}
		return db.View(func(tx *bolt.Tx) error {
			out := bytes.NewBuffer(make([]byte, 0, tx.Size()+sha256.Size))
			_, err := tx.WriteTo(out)
			data = out.Bytes()
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("writing the etcd snapshot: %w", err)
	}
	sum := sha256.Sum256(data)
	return append(data, sum[:]...), nil
}

func (d *DB) write(tx *bolt.Tx) error {
	for name, pairs := range d.others {
		bucket, err := tx.CreateBucket([]byte(name))
		for i := 0; err == nil && i < len(pairs); i++ {
			err = bucket.Put(pairs[i].key, pairs[i].value)
		}
		if err != nil {
			return err
		}
	}
	writes, err := tx.CreateBucket([]byte(keyBucket))
	if err != nil {
		return err
	}
	writes.FillPercent = 1 // keys are only appended
	for _, e := range d.Entries {
		if err := writes.Put(e.revision, e.encode()); err != nil {
			return err
		}
	}
	last := revisionKey(d.Revision)
	for _, key := range compactedKeys {
		if err := tx.Bucket([]byte(metaBucket)).Put([]byte(key), last); err != nil {
			return err
		}
	}
	return nil
}
