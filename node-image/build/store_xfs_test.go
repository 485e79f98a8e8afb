package build

import (
	"archive/tar"
	"bytes"
	"io"
	"path"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func TestStoreLeavesOutTheQuotaDeviceOfXFS(t *testing.T) {
	runtime, err := cri.Get(cri.CRIDockerd)
	if err != nil {
		t.Fatal(err)
	}
	state, err := providertest.Tar(
		providertest.File{Header: tar.Header{Name: "docker/overlay2/backingFsBlockDev", Typeflag: tar.TypeBlock}},
		providertest.File{Header: tar.Header{Name: "docker/overlay2/a/diff/dev/sda", Typeflag: tar.TypeBlock}},
	)
	if err != nil {
		t.Fatal(err)
	}

	var layer bytes.Buffer
	write := tarOf(func(w *layerWriter) { w.fail(storeLayer(w, runtime, bytes.NewReader(state))) })
	if err := write(&layer); err != nil {
		t.Fatal(err)
	}

	var got []string
	err = tarstream.Drain(&layer, func(h *tar.Header, _ io.Reader) error {
		if h.Typeflag == tar.TypeBlock {
			got = append(got, path.Base(h.Name))
		}
		return nil
	})
	if want := []string{"sda"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got the devices %q, %v, want %q", got, err, want)
	}
}
