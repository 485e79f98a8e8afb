package limit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Limits on parsed and decompressed input.
const (
	quantityLength = 64
	// JSONObjects limits the number of objects in a document, because decoding even "{}" can
	// allocate hundreds of bytes.
	JSONObjects = 100_000
	// PatchedSize limits a document's size after each JSON patch operation, because a "copy"
	// operation can double the size.
	PatchedSize = 4 << 20
	// ZstdWindow limits the zstd window size, because the decoder allocates as much as the header
	// requests. The value matches the zstd command's default.
	ZstdWindow = 128 << 20
)

// Exceeded returns a usage error for input that exceeds a limit.
func Exceeded(format string, args ...any) error {
	return failure.New(fmt.Sprintf(format, args...), failure.Exit(failure.CodeUsage))
}

// ReadAll is like io.ReadAll, but fails if r has more than size bytes.
func ReadAll(r io.Reader, size int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, size+1))
	if int64(len(data)) > size {
		return nil, Exceeded("content expands to more than %d MiB", size>>20)
	}
	return data, err
}

// CheckJSON rejects a document with too many objects.
func CheckJSON(text []byte) error {
	if bytes.Count(text, []byte("{")) > JSONObjects {
		return Exceeded("document has more than %d JSON objects", JSONObjects)
	}
	return nil
}

var largeExponent = regexp.MustCompile(`[eE][-+]?0*[1-9][0-9]{2}`)

// Quantity is like resource.ParseQuantity, but rejects large exponents, which take minutes to
// parse.
func Quantity(text string) (resource.Quantity, error) {
	if len(text) > quantityLength || largeExponent.MatchString(text) {
		return resource.Quantity{}, Exceeded("quantity must have at most %d characters and an exponent below 100", quantityLength)
	}
	return resource.ParseQuantity(text)
}

// Patch applies an RFC 6902 patch.
func Patch(doc, patch []byte) ([]byte, error) {
	ops, err := jsonpatch.DecodePatch(patch)
	for i := 0; err == nil && i < len(ops); i++ {
		if doc, err = ops[i : i+1].Apply(doc); len(doc) > PatchedSize {
			return nil, Exceeded("operation %d expands the document to more than %d MiB", i+1, PatchedSize>>20)
		}
	}
	return doc, err
}

// UntilDone returns a reader that fails once ctx is done.
func UntilDone(ctx context.Context, r io.Reader) io.Reader { return contextReader{ctx, r} }

type contextReader struct {
	ctx context.Context //nolint:containedctx // Read takes no context
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.r.Read(p)
}
