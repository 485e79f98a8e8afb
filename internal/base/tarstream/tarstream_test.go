package tarstream

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"slices"
	"testing"
	"testing/fstest"
)

func TestEach(t *testing.T) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	if err := errors.Join(w.AddFS(fstest.MapFS{"a": {Data: []byte("1")}, "b": {Data: []byte("2")}}), w.Close()); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		size            int
		result, wantErr error
		want            string
	}{
		"all entries": {archive.Len(), nil, nil, "a1b2"},
		"stopped":     {archive.Len(), fs.SkipAll, nil, "a1"},
		"failed":      {archive.Len(), io.EOF, io.EOF, "a1"},
		"truncated":   {1100, nil, io.ErrUnexpectedEOF, "a1"},
	} {
		got := ""
		err := Each(bytes.NewReader(archive.Bytes()[:test.size]), func(h *tar.Header, r io.Reader) error {
			data, err := io.ReadAll(r)
			got += h.Name + string(data)
			return errors.Join(err, test.result)
		})
		if got != test.want || !errors.Is(err, test.wantErr) {
			t.Errorf("%s: got %q, %v; want %q, %v", name, got, err, test.want, test.wantErr)
		}
	}
}

func TestIndex(t *testing.T) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	if err := errors.Join(w.AddFS(fstest.MapFS{"a": {Data: []byte("1")}, "b": {Data: []byte("2")}}), w.Close()); err != nil {
		t.Fatal(err)
	}

	for name, tc := range map[string]struct {
		r    io.Reader
		want []int64
	}{
		"file":   {bytes.NewReader(archive.Bytes()), []int64{512, 3 * 512}},
		"stream": {bytes.NewBuffer(archive.Bytes()), []int64{NoOffset, NoOffset}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []int64
			err := Index(tc.r, func(_ *tar.Header, offset int64, _ io.Reader) error {
				got = append(got, offset)
				return nil
			})
			if err != nil || !slices.Equal(got, tc.want) {
				t.Errorf("got the offsets %v and %v, want %v", got, err, tc.want)
			}
		})
	}
}

// Go cannot write a sparse file, so this test starts from the header.
func TestIsSparse(t *testing.T) {
	for key, want := range map[string]bool{"GNU.sparse.major": true, "mtime": false} {
		if got := isSparse(&tar.Header{Typeflag: tar.TypeReg, PAXRecords: map[string]string{key: "1"}}); got != want {
			t.Errorf("with %s: got %t, want %t", key, got, want)
		}
	}
}
