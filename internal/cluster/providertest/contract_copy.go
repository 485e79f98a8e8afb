package providertest

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/provider"
)

// copied holds the file attributes that the tests compare.
type copied struct {
	Mode     int64
	UID, GID int
	Data     string
}

// TestCopy copies files to and from a node, before and after starting it.
func (s *suite) TestCopy(t *testing.T) {
	node := s.create(t, s.spec("a"))
	stream, err := Tar(
		File{tar.Header{Name: "data/in/", Mode: 0o750, Uid: 7, Gid: 8, Typeflag: tar.TypeDir}, nil},
		File{tar.Header{Name: "data/in/secret", Mode: 0o600, Uid: 1234, Gid: 5678, Typeflag: tar.TypeReg}, []byte("text")},
	)
	s.do(t, err)
	s.do(t, s.p.CopyTo(t.Context(), node.ID, "/", bytes.NewReader(stream)))
	want := map[string]copied{
		"in/":       {0o750, 7, 8, ""},
		"in/secret": {0o600, 1234, 5678, "text"},
	}
	if s.hidesOwners {
		want = map[string]copied{"in/": {Mode: 0o750}, "in/secret": {Mode: 0o600, Data: "text"}}
	}
	for _, state := range []string{"created", "running"} {
		if diff := cmp.Diff(want, s.read(t, node.ID, "/data/in")); diff != "" {
			t.Errorf("directory in the %s node (-want +got):\n%s", state, diff)
		}
		s.do(t, s.p.StartNode(t.Context(), node.ID))
	}
	if s.hidesOwners {
		if got := s.output(t, node.ID, "owners", "/data/in", "/data/in/secret"); got != "7:8\n1234:5678\n" {
			t.Errorf("owners in the node are %q, want 7:8 and 1234:5678", got)
		}
	}
	file := map[string]copied{"secret": want["in/secret"]}
	if diff := cmp.Diff(file, s.read(t, node.ID, "/data/in/secret")); diff != "" {
		t.Errorf("file (-want +got):\n%s", diff)
	}
	wantIs(t, s.p.CopyTo(t.Context(), node.ID, "/missing", bytes.NewReader(stream)), provider.ErrNotFound)
	_, err = s.p.CopyFrom(t.Context(), node.ID, "/data/missing")
	wantIs(t, err, provider.ErrNotFound)
	wantIs(t, s.p.Stat(t.Context(), node.ID, "/data/missing"), provider.ErrNotFound)
	wantIs(t, s.p.Stat(t.Context(), node.ID, "/data"), nil)
}

// TestCopyToVolume copies one archive into a new node's root file system and its nested volumes.
func (s *suite) TestCopyToVolume(t *testing.T) {
	spec := s.spec("a")
	spec.Volumes = []string{"/data/inner", "/data"}
	id := s.create(t, spec).ID
	var files []File
	for _, name := range []string{"database/file", "data/file", "data/inner/dir/file"} {
		files = append(files, File{tar.Header{Name: name, Mode: 0o644, Typeflag: tar.TypeReg}, []byte(name)})
	}
	stream, err := Tar(files...)
	s.do(t, err)
	s.do(t, s.p.CopyTo(t.Context(), id, "/", bytes.NewReader(stream)))
	s.do(t, s.p.StartNode(t.Context(), id))
	for _, f := range files {
		if got := s.read(t, id, "/"+f.Name)["file"].Data; got != f.Name {
			t.Errorf("/%s contains %q", f.Name, got)
		}
	}
}

// read copies a file or directory out of a node.
func (s *suite) read(t *testing.T, id, path string) map[string]copied {
	t.Helper()
	stream, err := s.p.CopyFrom(t.Context(), id, path)
	s.do(t, err)
	defer stream.Close()
	files := map[string]copied{}
	s.do(t, tarstream.Each(stream, func(header *tar.Header, r io.Reader) error {
		data, err := io.ReadAll(r)
		if header.Typeflag == tar.TypeDir { // the tar format does not require the slash
			header.Name = strings.TrimSuffix(header.Name, "/") + "/"
		}
		files[header.Name] = copied{header.Mode & 0o7777, header.Uid, header.Gid, string(data)}
		return err
	}))
	return files
}

// TestFilesOutliveStop checks that files written to a running or stopped node survive a restart,
// and that small files stay readable while the node is stopped.
func (s *suite) TestFilesOutliveStop(t *testing.T) {
	id := s.start(t, "a").ID
	write := func(name, text string) {
		stream, err := Tar(File{tar.Header{Name: name, Mode: 0o644, Typeflag: tar.TypeReg}, []byte(text)})
		s.do(t, err)
		s.do(t, s.p.CopyTo(t.Context(), id, "/data", bytes.NewReader(stream)))
	}
	big := strings.Repeat("x", 2<<20)
	write("big", big)
	write("small", "first")
	s.do(t, s.p.Abilities().Stopper.StopNode(t.Context(), id, time.Second))
	if got := s.read(t, id, "/data/small")["small"].Data; got != "first" {
		t.Errorf("file in the stopped node contains %q, want \"first\"", got)
	}
	write("small", "second")
	s.do(t, s.p.StartNode(t.Context(), id))
	if got := s.read(t, id, "/data"); got["data/small"].Data != "second" || got["data/big"].Data != big {
		t.Errorf("after restart, the small file contains %q and the big file has %d bytes", got["data/small"].Data, len(got["data/big"].Data))
	}
}
