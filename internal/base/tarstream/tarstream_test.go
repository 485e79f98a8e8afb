package tarstream

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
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
