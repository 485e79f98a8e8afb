package etcddb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"testing"
)

func open(t *testing.T, data []byte, err error) *DB {
	t.Helper()
	db, failed := Open(data, t.TempDir())
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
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
		if _, err := Open(cut, t.TempDir()); err == nil {
			t.Errorf("%d bytes of it open", len(cut))
		}
	}
}
