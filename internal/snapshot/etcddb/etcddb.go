// Package etcddb reads and edits a snapshot of etcd while no etcd runs. Such a snapshot is a bbolt
// database with its SHA-256 sum behind it.
package etcddb

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kluster-project/kluster/internal/host"
)

// The bucket "key" has an entry for each write. Its key is the revision: 8 bytes, '_', 8 bytes,
// and 't' for a deletion. Its value is etcd's message KeyValue.
const (
	keyBucket, metaBucket = "key", "meta"
	revisionSize          = 17
	keyField, valueField  = 1, 5
)

// compactedKeys of the bucket "meta" say up to which revision history is gone.
var compactedKeys = []string{"scheduledCompactRev", "finishedCompactRev"}

// Entry is a key with its latest value.
type Entry struct {
	Key   string
	Value []byte
	// revision is its key in the bucket, and rest the other fields of its message.
	revision, rest []byte
}

// DB is an open snapshot.
type DB struct {
	// Revision is that of the last write.
	Revision int64
	// Entries are in the order of their last writes. Change or remove some, then call Encode.
	Entries []*Entry
	db      *bolt.DB
	file    *os.File
}

// Open reads a snapshot, by way of a nameless file on the disk of dir.
func Open(data []byte, dir string) (*DB, error) {
	end := max(0, len(data)-sha256.Size)
	if sum := sha256.Sum256(data[:end]); !bytes.Equal(sum[:], data[end:]) {
		return nil, errors.New("etcd's snapshot does not match its checksum")
	}
	f, err := host.Scratch(dir)
	if err != nil {
		return nil, err
	}
	d := &DB{file: f}
	if _, err = f.Write(data[:end]); err == nil {
		open := func(string, int, os.FileMode) (*os.File, error) { return f, nil }
		d.db, err = bolt.Open(f.Name(), 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true, OpenFile: open})
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("opening etcd's snapshot: %w", err)
	}
	if err := d.db.View(d.read); err != nil {
		return nil, errors.Join(fmt.Errorf("reading etcd's snapshot: %w", err), d.Close())
	}
	return d, nil
}

// Close removes the file.
func (d *DB) Close() error { return d.db.Close() }

func (d *DB) read(tx *bolt.Tx) error {
	writes, meta := tx.Bucket([]byte(keyBucket)), tx.Bucket([]byte(metaBucket))
	if writes == nil || meta == nil {
		return errors.New("it lacks etcd's buckets")
	}
	d.reach(meta.Get([]byte(compactedKeys[0])))
	latest := map[string]*Entry{}
	err := writes.ForEach(func(revision, message []byte) error {
		e, err := decode(bytes.Clone(revision), bytes.Clone(message))
		if err != nil {
			return err
		}
		d.reach(revision)
		if latest[e.Key] = e; len(revision) > revisionSize {
			delete(latest, e.Key)
		}
		return nil
	})
	d.Entries = slices.SortedFunc(maps.Values(latest), func(a, b *Entry) int { return bytes.Compare(a.revision, b.revision) })
	return err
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

// Encode gives a snapshot of Entries. Each keeps its revision, and history is compacted.
func (d *DB) Encode() ([]byte, error) {
	if err := d.db.Update(d.write); err != nil {
		return nil, fmt.Errorf("writing etcd's snapshot: %w", err)
	}
	var data []byte
	err := d.db.View(func(tx *bolt.Tx) error {
		data = make([]byte, tx.Size(), tx.Size()+sha256.Size)
		_, err := d.file.ReadAt(data, 0)
		return err
	})
	sum := sha256.Sum256(data)
	return append(data, sum[:]...), err
}

func (d *DB) write(tx *bolt.Tx) error {
	if err := tx.DeleteBucket([]byte(keyBucket)); err != nil {
		return err
	}
	writes, err := tx.CreateBucket([]byte(keyBucket))
	if err != nil {
		return err
	}
	writes.FillPercent = 1 // nothing is ever put between them
	for _, e := range d.Entries {
		if err := writes.Put(e.revision, e.encode()); err != nil {
			return err
		}
	}
	last := make([]byte, revisionSize)
	binary.BigEndian.PutUint64(last, uint64(d.Revision))
	last[8] = '_'
	for _, key := range compactedKeys {
		if err := tx.Bucket([]byte(metaBucket)).Put([]byte(key), last); err != nil {
			return err
		}
	}
	return nil
}
