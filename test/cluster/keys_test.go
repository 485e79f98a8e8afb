package cluster_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// keysInImage finds private keys in each layer of an image, because a file that a later layer
// deletes can still be extracted. The PEM header must be a whole line, because binaries contain the
// same words.
func keysInImage(ctx context.Context, e *harness.Engine, image string) ([]string, error) {
	saved, err := e.API.ImageSave(ctx, []string{image})
	if err != nil {
		return nil, err
	}
	defer saved.Close()
	return layerKeys(saved)
}

// layerKeys reads an image in "docker save" format and returns the paths, within their layers, of
// the files that contain private keys.
func layerKeys(saved io.Reader) ([]string, error) {
	var found []string
	layers := 0
	for archive := tar.NewReader(saved); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("reading the saved image: %w", err)
		}
		layer, err := openLayer(archive)
		if err != nil || layer == nil || h.Typeflag != tar.TypeReg {
			continue // not a layer
		}
		layers++
		files, err := keysIn(layer)
		if err != nil {
			return nil, fmt.Errorf("reading layer %s: %w", h.Name, err)
		}
		found = append(found, files...)
	}
	if layers == 0 {
		return nil, errors.New("the saved image has no layers")
	}
	slices.Sort(found)
	return slices.Compact(found), nil
}

// Every tar header has a magic string at a fixed offset.
const (
	tarMagic  = "ustar"
	tarOffset = 257
)

// peeked is the number of bytes read to detect a tar archive.
const peeked = 512

// openLayer returns a tar reader for a layer, or nil if r is not a layer. It checks the content,
// because container engines name layers differently and some compress them.
func openLayer(r io.Reader) (*tar.Reader, error) {
	head, rest, err := peek(r)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(head, []byte{0x1f, 0x8b}) {
		plain, err := gzip.NewReader(rest)
		if err != nil {
			return nil, err
		}
		if head, rest, err = peek(plain); err != nil {
			return nil, err
		}
	}
	if len(head) < peeked || !bytes.HasPrefix(head[tarOffset:], []byte(tarMagic)) {
		return nil, nil
	}
	return tar.NewReader(rest), nil
}

func peek(r io.Reader) (head []byte, rest io.Reader, err error) {
	head = make([]byte, peeked)
	n, err := io.ReadFull(r, head)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	head = head[:n]
	return head, io.MultiReader(bytes.NewReader(head), r), nil
}

func keysIn(layer *tar.Reader) ([]string, error) {
	var found []string
	for {
		h, err := layer.Next()
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		has, err := hasKey(layer)
		if err != nil {
			return nil, err
		}
		if has {
			found = append(found, path.Join("/", h.Name))
		}
	}
}

// These strings start and end the PEM header line of any type of private key.
const (
	keyBegins = "-----BEGIN "
	keyEnds   = "PRIVATE KEY-----"
	// longestKind is the maximum length of the key type in a PEM header.
	longestKind = 32
)

// hasKey reports whether r contains the PEM header of a private key.
func hasKey(r io.Reader) (bool, error) {
	const overlap = 2 + len(keyBegins) + longestKind + len(keyEnds)
	buf := make([]byte, 0, 1<<20)
	buf = append(buf, '\n') // so that the first line also follows a newline
	for {
		n, err := io.ReadFull(r, buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		last := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !last {
			return false, err
		}
		if last {
			buf = append(buf, '\n')
		}
		if keyLine(buf) {
			return true, nil
		}
		if last {
			return false, nil
		}
		buf = append(buf[:0], buf[len(buf)-overlap:]...)
	}
}

// keyLine reports whether text contains a private key's PEM header as a whole line.
func keyLine(text []byte) bool {
	for {
		at := bytes.Index(text, []byte("\n"+keyBegins))
		if at < 0 {
			return false
		}
		text = text[at+1:]
		line, _, whole := bytes.Cut(text[:min(len(text), len(keyBegins)+longestKind+len(keyEnds)+1)], []byte("\n"))
		kind, is := strings.CutSuffix(strings.TrimPrefix(string(line), keyBegins), keyEnds)
		if whole && is && strings.Trim(kind, "ABCDEFGHIJKLMNOPQRSTUVWXYZ ") == "" {
			return true
		}
	}
}
