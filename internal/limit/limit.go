// Package limit bounds what small input may expand to. docs/limits.md lists all limits.
package limit

import (
	"bytes"
	"fmt"
	"io"
	"regexp"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kluster-project/kluster/internal/failure"
)

// Limits that several formats share.
const (
	quantityLength = 64
	// JSONObjects bounds a document's memory: "{}" can decode to hundreds of bytes.
	JSONObjects = 100_000
	// PatchedSize bounds a document after each operation of a JSON patch. "copy" can double it.
	PatchedSize = 4 << 20
	// ZstdWindow is the default limit of the zstd command. A header alone makes the decoder allocate it.
	ZstdWindow = 128 << 20
)

// Exceeded returns the error for input that is past a limit.
func Exceeded(format string, args ...any) error {
	return failure.New(fmt.Sprintf(format, args...), failure.Exit(failure.CodeUsage))
}

// ReadAll is io.ReadAll for at most size bytes.
func ReadAll(r io.Reader, size int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, size+1))
	if int64(len(data)) > size {
		return nil, Exceeded("it expands to more than %d MiB", size>>20)
	}
	return data, err
}

// CheckJSON refuses a document with too many objects.
func CheckJSON(text []byte) error {
	if bytes.Count(text, []byte("{")) > JSONObjects {
		return Exceeded("it has more than %d JSON objects", JSONObjects)
	}
	return nil
}

var largeExponent = regexp.MustCompile(`[eE][-+]?0*[1-9][0-9]{2}`)

// Quantity is resource.ParseQuantity, which takes minutes for a large exponent.
func Quantity(text string) (resource.Quantity, error) {
	if len(text) > quantityLength || largeExponent.MatchString(text) {
		return resource.Quantity{}, Exceeded("a quantity has at most %d characters and an exponent below 100", quantityLength)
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
