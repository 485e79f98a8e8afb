package bundlefmt

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// Bundle is a bundle opened for reading.
type Bundle struct {
	Contents
	Images  []Image  // set by Verify
	Outputs []Output // set by Verify

	r       io.ReaderAt
	members map[string]member
}

// member is the offset and size of a file in the archive.
type member struct{ at, size int64 }

// Open scans a bundle's tar headers and parses its kluster.json. It fails if r is not a bundle
// (*ForeignError), is corrupt (*DamagedError) or has an unsupported format version.
func Open(r io.ReaderAt, size int64) (*Bundle, error) {
	b := &Bundle{r: r, members: map[string]member{}}
	var invalid error
	err := tarstream.Index(io.NewSectionReader(r, 0, size), func(h *tar.Header, at int64, _ io.Reader) error {
		invalid = b.add(h, at, size)
		if invalid == nil && len(b.members) == 1 {
			invalid = b.readContents(h.Name)
		}
		return invalid
	})
	if invalid != nil {
		return nil, invalid
	}
	if err != nil && len(b.members) == 0 {
		return nil, &ForeignError{"not a tar archive"}
	}
	if err != nil {
		return nil, damaged("%v", err)
	}
	if len(b.members) == 0 {
		return nil, &ForeignError{"the file is empty"}
	}
	if _, ok := b.members[sumsFile]; !ok {
		return nil, damaged("the end of the archive is missing")
	}
	return b, nil
}

// add validates a tar entry and records its position in the bundle.
func (b *Bundle) add(h *tar.Header, at, size int64) error {
	_, twice := b.members[h.Name]
	switch {
	case twice:
		return damaged("duplicate member %s", h.Name)
	case h.Typeflag != tar.TypeReg, at == tarstream.NoOffset:
		return damaged("%s is not a regular file", h.Name)
	case len(b.members) == maxMembers:
		return damaged("the archive has more than %d files", maxMembers)
	case h.Size > size-at:
		return damaged("%s is incomplete", h.Name)
	}
	b.members[h.Name] = member{at, h.Size}
	return nil
}

func (b *Bundle) readContents(first string) error {
	if first != contentsFile {
		return &ForeignError{fmt.Sprintf("the first file in the archive is %q, expected %s", first, contentsFile)}
	}
	text, err := b.text(contentsFile)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &b.Contents); err != nil {
		return &ForeignError{fmt.Sprintf("%s: %v", contentsFile, err)}
	}
	return b.checkFormat()
}

func (b *Bundle) open(name string) (*io.SectionReader, error) {
	m, ok := b.members[name]
	if !ok {
		return nil, damaged("%s is missing", name)
	}
	return io.NewSectionReader(b.r, m.at, m.size), nil
}

func (b *Bundle) text(name string) ([]byte, error) {
	r, err := b.open(name)
	if err != nil {
		return nil, err
	}
	if r.Size() > maxText {
		return nil, damaged("%s is too large", name)
	}
	data, err := io.ReadAll(r)
	if err == nil {
		err = limit.CheckJSON(data)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s from the bundle: %w", name, err)
	}
	return data, nil
}

// Verify checks the SHA-256 checksum of every member and fills in Images and Outputs. It returns a
// *DamagedError for a corrupt bundle. progress may be nil.
func (b *Bundle) Verify(ctx context.Context, progress func(done, total int64)) error {
	sums, err := b.sums()
	if err != nil {
		return err
	}
	var done, total int64
	for _, m := range b.members {
		total += m.size
	}
	inOrder := slices.SortedFunc(maps.Keys(b.members), func(a, c string) int { return cmp.Compare(b.members[a].at, b.members[c].at) })
	for _, name := range inOrder {
		if name == sumsFile {
			continue
		}
		r, err := b.open(name)
		if err != nil {
			return err
		}
		h := sha256.New()
		_, err = io.Copy(h, WithProgress(limit.UntilDone(ctx, r), func(n int64) {
			if done += n; progress != nil {
				progress(done, total)
			}
		}))
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("reading %s from the bundle: %w", name, err)
		}
		if got := hex.EncodeToString(h.Sum(nil)); got != sums[name] {
			return damaged("%s has sha256 %s, expected %s", name, got, sums[name])
		}
	}
	return b.readIndex()
}

// sums returns the checksum of each member by name.
func (b *Bundle) sums() (map[string]string, error) {
	text, err := b.text(sumsFile)
	if err != nil {
		return nil, err
	}
	sums := map[string]string{}
	for s := bufio.NewScanner(bytes.NewReader(text)); s.Scan(); {
		sum, name, ok := strings.Cut(s.Text(), "  ")
		if _, is := b.members[name]; !ok || !is {
			return nil, damaged("%s lists %q, which is missing", sumsFile, name)
		}
		if hash, blob := strings.CutPrefix(name, "blobs/sha256/"); blob && hash != sum {
			return nil, damaged("%s lists the wrong sha256 for %s", sumsFile, name)
		}
		sums[name] = sum
	}
	for name := range b.members {
		if sums[name] == "" && name != sumsFile {
			return nil, damaged("%s does not list %s", sumsFile, name)
		}
	}
	return sums, nil
}
