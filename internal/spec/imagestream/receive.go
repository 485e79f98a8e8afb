package imagestream

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// tarBlock is the block size to which tar pads its entries.
const tarBlock = 512

// padding returns the number of padding bytes after content of the given size.
func padding(size int64) int64 { return (tarBlock - size%tarBlock) % tarBlock }

// Receiver reads the output of a Stream. It never reads ahead, so the caller can take file content
// directly from the underlying reader with a zero-copy system call.
type Receiver struct {
	r    io.Reader
	rest int64 // padding after the previous file
}

// NewReceiver returns a Receiver that reads from r.
func NewReceiver(r io.Reader) *Receiver { return &Receiver{r: r} }

// Received describes a file in a stream.
type Received struct {
	Name string
	Size int64
	// Layer is true for a layer and false for metadata.
	Layer bool
}

// Next advances to the next file. The caller must then read exactly Size bytes from the underlying
// reader. Next returns io.EOF at the end of the stream. It may also return io.EOF for a truncated
// stream, so the caller must check that it received ManifestFile.
func (c *Receiver) Next() (Received, error) {
	if _, err := io.CopyN(io.Discard, c.r, c.rest); err != nil {
		return Received{}, fmt.Errorf("reading the stream: %w", err)
	}
	// Use a new tar.Reader for each header, because the caller reads the content directly.
	h, err := tar.NewReader(c.r).Next()
	if errors.Is(err, io.EOF) {
		return Received{}, io.EOF
	}
	if err != nil {
		return Received{}, fmt.Errorf("reading the stream: %w", err)
	}
	c.rest = padding(h.Size)
	return Received{h.Name, h.Size, h.Uname == LayerMark}, nil
}

// ParsePlan parses PlanFile, which lists each image's layers from the base layer up.
func ParsePlan(text []byte) (plan [][]Planned, err error) {
	if err := json.Unmarshal(text, &plan); err != nil {
		return nil, fmt.Errorf("parsing the list of image layers: %w", err)
	}
	return plan, nil
}
