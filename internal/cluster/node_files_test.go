package cluster

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// oneFile is a provider whose nodes have one file of the given size.
type oneFile struct {
	provider.Provider
	size int
}

func (p oneFile) CopyFrom(context.Context, string, string) (io.ReadCloser, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	if err := w.WriteHeader(&tar.Header{Name: "file", Size: int64(p.size)}); err != nil {
		return nil, err
	}
	if _, err := w.Write(make([]byte, p.size)); err != nil {
		return nil, err
	}
	return io.NopCloser(&archive), w.Close()
}

func TestReadFileOfTheLargestSize(t *testing.T) {
	data, err := oneFile{size: maxFileSize}.node().ReadFile(t.Context(), "/etc/file")
	if err != nil || len(data) != maxFileSize {
		t.Errorf("got %d bytes, %v, want %d bytes", len(data), err, maxFileSize)
	}
}

func TestReadFileOverTheLimit(t *testing.T) {
	data, err := oneFile{size: maxFileSize + 1}.node().ReadFile(t.Context(), "/etc/file")
	const want = "/etc/file is larger than 8 MiB"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %d bytes, %v, want the error %q", len(data), err, want)
	}
}

func TestWalkHasNoLimit(t *testing.T) {
	var got int64
	count := func(_ nodespec.File, content io.Reader) (err error) {
		got, err = io.Copy(io.Discard, content)
		return err
	}
	err := oneFile{size: maxFileSize + 1}.node().Walk(t.Context(), "/etc/file", count)
	if err != nil || got != maxFileSize+1 {
		t.Errorf("got %d bytes, %v, want %d bytes", got, err, maxFileSize+1)
	}
}

func (p oneFile) node() Node { return Node{Env: &Env{Provider: p}} }
