package upstreamtest

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// binary is an executable that was built from source.
type binary struct {
	digest string
	read   func() ([]byte, error)
}

// addBinaries publishes the release files that hold the binaries of a node image.
func (b *filler) addBinaries(ctx context.Context, components []nodeimage.Program, binaries map[string]binary, version stamp) error {
	for _, p := range components {
		if p.Kind != nodeimage.KindRelease || b.served[p.URL] {
			continue
		}
		b.served[p.URL] = true
		members, digests := map[string]binary{}, map[string]string{}
		for _, other := range components {
			if other.URL != p.URL {
				continue
			}
			built, ok := binaries[other.Name]
			if !ok {
				return fmt.Errorf("binary %s was not built from source, so %s cannot be served", other.Name, p.URL)
			}
			members[other.Member], digests[other.Member] = built, built.digest
		}
		err := b.publish(ctx, path.Base(p.URL), []any{p.URL, digests, version}, func(store testbed.Store) error {
			return addFile(store, p.URL, members, version)
		})
		if err != nil {
			return err
		}
		if err := b.addChecksum(p); err != nil {
			return err
		}
	}
	return nil
}

// addFile serves the given files as a .tar.gz at url. A file named "" is served unarchived.
func addFile(store testbed.Store, url string, members map[string]binary, version stamp) (err error) {
	files := map[string][]byte{}
	for member, built := range members {
		data, err := built.read()
		if err != nil {
			return err
		}
		files[member] = version.apply(data)
	}
	if data, bare := files[""]; bare {
		_, err = store.AddFile(url, data)
	} else {
		_, err = store.AddTarGz(url, files)
	}
	return err
}

// addChecksum serves the checksum file for a binary. If kluster expects a hard-coded or signed
// checksum, which the test bed cannot match, it also adds an override to the KLUSTER_PINS file.
func (b *filler) addChecksum(p nodeimage.Program) error {
	pinned, algorithm := p.Sums == nil || p.Sums.Signature != "", digest.SHA256
	if !pinned && strings.HasSuffix(p.Sums.URL, ".sha512") {
		algorithm = digest.SHA512
	}
	file, err := b.server.Path(p.URL)
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	sum, err := algorithm.FromReader(f)
	if err != nil {
		return err
	}
	if pinned {
		b.pins[p.URL] = sum
	}
	if p.Sums == nil {
		return nil
	}
	data, err := checksumFile(p, sum)
	if err != nil {
		return err
	}
	_, err = b.server.AddFile(p.Sums.URL, data)
	return err
}

// checksumFile returns a binary's checksum file as upstream's release scripts write it.
func checksumFile(p nodeimage.Program, sum digest.Digest) ([]byte, error) {
	if strings.HasSuffix(p.Sums.URL, ".sha256") {
		return []byte(sum.Encoded()), nil
	}
	line := sum.Encoded() + "  " + path.Base(p.URL) + "\n" // as sha256sum prints it
	if p.Sums.Signature != nodeimage.SignatureInside {
		return []byte(line), nil
	}
	signer, err := testbed.NewSigner()
	if err != nil {
		return nil, err
	}
	return signer.ClearSign(line)
}

// readBinary reads a binary from the layers of a node image.
func readBinary(image v1.Image, p *nodeimage.Program) ([]byte, error) {
	file := p.Target
	if p.Shared {
		file = path.Join(nodeimage.ProgramFolder(p.Layer), p.Name)
	}
	layers, err := image.Layers()
	if err != nil {
		return nil, err
	}
	for _, layer := range slices.Backward(layers) {
		if data, err := readMember(layer, file); data != nil || err != nil {
			return data, err
		}
	}
	return nil, fmt.Errorf("file %s not found in the node image", file)
}

// readMember returns the content of a file in a layer, or nil if the layer does not have it.
func readMember(layer v1.Layer, file string) (data []byte, err error) {
	stream, err := layer.Uncompressed()
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	err = tarstream.Each(stream, func(h *tar.Header, r io.Reader) (err error) {
		switch {
		case path.Join("/", h.Name) != path.Join("/", file):
			return nil
		case h.Typeflag == tar.TypeLink:
			data, err = readMember(layer, h.Linkname)
		default:
			data, err = io.ReadAll(r)
		}
		if err != nil {
			return err
		}
		return fs.SkipAll
	})
	return data, err
}
