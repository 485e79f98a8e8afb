package etcddb

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	bolt "go.etcd.io/bbolt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/limit"
)

// maxSize is the largest database size that etcd recommends.
const maxSize = 8 << 30

// ErrDamaged is returned for a snapshot that is not a complete etcd database.
var ErrDamaged = failure.New("the etcd database is damaged", failure.Exit(failure.CodeUsage))

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// These types describe parts of bbolt's file format. bbolt does not validate its input, so this
// package checks these parts before opening a file.
type (
	pageHeader struct {
		ID           uint64
		Flags, Count uint16
		Overflow     uint32
	}
	metaPage struct {
		Header                          pageHeader
		Magic, Version, PageSize, Flags uint32
		Root, Sequence, Freelist, Pages uint64
	}
	branchElement struct {
		Pos, KeySize uint32
		Child        uint64
	}
)

const boltMagic, branchPage, leafPage = 0xED0CDAED, 0x01, 0x02

// Open reads an etcd snapshot. It copies the data to a temporary file on the file system of dir.
func Open(r io.Reader, dir string) (*DB, error) {
	f, err := host.Scratch(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	d := &DB{dir: dir, others: map[string][]pair{}}
	if err := d.copyChecked(f, r); err != nil {
		return nil, err
	}
	// Open the database read-only. In read-write mode, bbolt walks all pages in a separate goroutine,
	// and a panic in that goroutine cannot be recovered.
	if err := recovering(func() error { return withBolt(f, true, func(db *bolt.DB) error { return db.View(d.reader(f)) }) }); err != nil {
		return nil, damaged("%w", err)
	}
	return d, nil
}

// copyChecked copies the database from r and verifies the checksum that follows it. The size of the
// database is read from its first page.
func (d *DB) copyChecked(to io.Writer, r io.Reader) error {
	sum := sha256.New()
	from := io.TeeReader(r, io.MultiWriter(to, sum))
	var meta metaPage
	if err := binary.Read(from, binary.LittleEndian, &meta); err != nil || meta.Magic != boltMagic || meta.PageSize == 0 {
		return damaged("missing bbolt header")
	}
	if meta.Pages > maxSize/uint64(meta.PageSize) {
		return limit.Exceeded("the etcd database is larger than %d GiB", maxSize>>30)
	}
	d.size, d.pageSize = int64(meta.Pages)*int64(meta.PageSize), int64(meta.PageSize)
	if _, err := io.CopyN(io.Discard, from, d.size-int64(binary.Size(meta))); errors.Is(err, io.EOF) {
		return damaged("file is shorter than the declared %d bytes", d.size)
	} else if err != nil {
		return err
	}
	rest, err := io.ReadAll(io.LimitReader(r, sha256.Size+1))
	if err == nil && !bytes.Equal(rest, sum.Sum(nil)) {
		return damaged("checksum mismatch")
	}
	return err
}

func withBolt(f *os.File, readOnly bool, use func(*bolt.DB) error) error {
	open := func(string, int, os.FileMode) (*os.File, error) { return f, nil }
	db, err := bolt.Open(f.Name(), 0o600, &bolt.Options{ReadOnly: readOnly, NoSync: true, NoFreelistSync: true, OpenFile: open})
	if err != nil {
		return err
	}
	defer db.Close()
	return use(db)
}

// recovering calls do() and converts bbolt's panics and memory-map faults into errors.
func recovering(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	return do()
}

// checkTree fails if a page is reachable twice, because bbolt would follow a cycle until it runs
// out of memory.
func (d *DB) checkTree(f io.ReaderAt, page uint64, seen map[uint64]bool) error {
	if seen[page] || page >= uint64(d.size/d.pageSize) {
		return fmt.Errorf("page %d is used twice or does not exist", page)
	}
	seen[page] = true
	r := io.NewSectionReader(f, int64(page)*d.pageSize, d.size)
	var header pageHeader
	if err := binary.Read(r, binary.LittleEndian, &header); err != nil || header.Flags == leafPage {
		return err
	}
	if header.Flags != branchPage || header.Count == 0 {
		return fmt.Errorf("page %d is neither a branch nor a leaf", page)
	}
	children := make([]branchElement, header.Count)
	err := binary.Read(r, binary.LittleEndian, children)
	for i := 0; err == nil && i < len(children); i++ {
		err = d.checkTree(f, children[i].Child, seen)
	}
	return err
}
