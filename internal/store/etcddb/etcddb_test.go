package etcddb

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
)

func open(t *testing.T, data []byte, err error) *DB {
	t.Helper()
	db, failed := Open(bytes.NewReader(data), t.TempDir())
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return db
}

func show(db *DB) string {
	text := fmt.Sprint(db.Revision)
	for _, e := range db.Entries {
		text += fmt.Sprintf(" %s=%s@%d", e.Key, e.Value, binary.BigEndian.Uint64(e.revision))
	}
	return text
}

// testdata/etcd.db is etcd v3.7's snapshot after: put a 1, put b 2, put c 3, put a 4, del c.
func TestEdit(t *testing.T) {
	data, err := os.ReadFile("testdata/etcd.db")
	db := open(t, data, err)
	if got, want := show(db), "6 b=2@3 a=4@5"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	db.Entries = db.Entries[:1]
	db.Entries[0].Key, db.Entries[0].Value = "renamed", []byte("changed")
	edited, err := db.Encode()
	if got, want := show(open(t, edited, err)), "6 renamed=changed@3"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, cut := range [][]byte{nil, data[:len(data)-1]} {
		if _, err := Open(bytes.NewReader(cut), t.TempDir()); err == nil {
			t.Errorf("%d bytes of it open", len(cut))
		}
	}
}

func TestRenumber(t *testing.T) {
	data, err := os.ReadFile("testdata/etcd.db")
	db := open(t, data, err)
	db.Renumber()
	renumbered, err := db.Encode()
	if got, want := show(open(t, renumbered, err)), "8 b=2@7 a=4@8"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAdd(t *testing.T) {
	data, err := os.ReadFile("testdata/etcd.db")
	db := open(t, data, err)
	db.Renumber()
	db.Add("c", []byte("5"))
	added, err := db.Encode()
	if got, want := show(open(t, added, err)), "9 b=2@7 a=4@8 c=5@9"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEachRestoreGetsNewRevisions(t *testing.T) {
	data, err := os.ReadFile("testdata/etcd.db")
	restore := func(data []byte, at time.Time) (*DB, []byte) {
		db := open(t, data, err)
		db.Bump(at)
		restored, err := db.Encode()
		return open(t, restored, err), restored
	}
	now := time.Now()
	first, saved := restore(data, now)
	again, _ := restore(data, now.Add(time.Second))
	behind, _ := restore(saved, now.Add(-time.Hour))
	if first.Revision < 1e9 || again.Revision < first.Revision+1e5 || behind.Revision < first.Revision+1e9 {
		t.Errorf("revisions %d, %d a second later, and %d with a slow clock", first.Revision, again.Revision, behind.Revision)
	}
	if got, want := show(first), fmt.Sprint(first.Revision, " b=2@3 a=4@5"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzOpen corrupts a database but gives it a valid checksum. Open must not panic or hang.
func FuzzOpen(f *testing.F) {
	data, err := os.ReadFile("testdata/etcd.db")
	if err != nil {
		f.Fatal(err)
	}
	const page = 4096
	data = data[:len(data)-sha256.Size]
	for at := 0; at < len(data); at += page {
		f.Add(uint(at), make([]byte, page))
		f.Add(uint(at+10), bytes.Repeat([]byte{0xff}, 30))
		// A branch page that is its own child.
		f.Add(uint(at+8), binary.LittleEndian.AppendUint64([]byte{1, 0, 1, 0, 0, 0, 0, 0, 16, 0, 0, 0, 1, 0, 0, 0}, uint64(at/page)))
	}
	f.Fuzz(func(t *testing.T, at uint, damage []byte) {
		body := slices.Clone(data)
		copy(body[at%uint(len(body)):], damage)
		if db, err := Open(withSum(body), t.TempDir()); err == nil {
			_, _ = db.Encode() // an error is acceptable here too
		}
	})
}

func withSum(body []byte) *bytes.Reader {
	sum := sha256.Sum256(body)
	return bytes.NewReader(slices.Concat(body, sum[:]))
}

func TestDamagedDatabases(t *testing.T) {
	data, err := os.ReadFile("testdata/etcd.db")
	if err != nil {
		t.Fatal(err)
	}
	half := len(data) / 2
	for name, body := range map[string][]byte{
		"half": data[:half], "zeros": make([]byte, len(data)), "only the meta pages": slices.Concat(data[:8192], make([]byte, len(data)-8192-sha256.Size)),
	} {
		if _, err := Open(withSum(body), t.TempDir()); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
