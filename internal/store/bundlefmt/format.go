package bundlefmt

import (
	"fmt"
	"regexp"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Format is the bundle format version that this package reads and writes.
const Format = 1

// Contents describes a bundle and lists what it contains.
type Contents struct {
	Format  int    `json:"format"`
	Kluster string `json:"kluster"` // the kluster version that wrote the bundle
	Arch    string `json:"arch"`    // a GOARCH value
	// Go holds the Go version that kluster was compiled with.
	Go         []string `json:"go"`
	Kubernetes []string `json:"kubernetes"`
	Runtimes   []string `json:"runtimes"`
	E2E        bool     `json:"e2e"` // whether the Kubernetes e2e tests are included
	Addons     []string `json:"addons"`
	Images     []string `json:"images"`
	Outputs    []string `json:"outputs"`
}

const (
	contentsFile = "kluster.json"
	layoutFile   = "oci-layout"
	indexFile    = "index.json"
	sumsFile     = "SHA256SUMS"
)

// binaryFile is the name of the kluster binary in a bundle's tar archive.
const binaryFile = "kluster"

const layoutText = `{"imageLayoutVersion":"1.0.0"}`

// Media types and annotation keys.
const (
	outputType types.MediaType = "application/vnd.kluster.output.v1+json"
	fileType   types.MediaType = "application/vnd.kluster.output.file.v1+zstd"
	emptyType  types.MediaType = "application/vnd.oci.empty.v1+json"

	outputKey = "io.kluster.output"
	modeKey   = "io.kluster.mode"
	sizeKey   = "io.kluster.size"

	refKey   = "org.opencontainers.image.ref.name"
	titleKey = "org.opencontainers.image.title"
)

// outputPattern matches the name of a build cache directory: NAME-HASH.
var outputPattern = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]*-[0-9a-f]{20}$`)

// maxText is the size limit for a tar entry that is read into memory. maxMembers is the maximum
// number of tar entries in a bundle.
const (
	maxText    = 8 << 20
	maxMembers = 100_000
)

// ForeignError is returned for a file that is not a bundle.
type ForeignError struct{ Why string }

func (e *ForeignError) Error() string { return "not a kluster bundle: " + e.Why }

// ExitCode returns the exit status for invalid input.
func (e *ForeignError) ExitCode() int { return failure.CodeUsage }

// DamagedError is returned for a corrupt or truncated bundle.
type DamagedError struct{ Why string }

func (e *DamagedError) Error() string { return "the bundle is damaged or truncated: " + e.Why }

// ExitCode returns the exit status for invalid input.
func (e *DamagedError) ExitCode() int { return failure.CodeUsage }

// Hint suggests how to recover.
func (e *DamagedError) Hint() string {
	return "copy the bundle again; to verify the original, run: tar -xf BUNDLE && sha256sum -c " + sumsFile
}

func damaged(format string, args ...any) error { return &DamagedError{fmt.Sprintf(format, args...)} }

// checkFormat rejects unsupported format versions.
func (c Contents) checkFormat() error {
	switch {
	case c.Format == Format:
		return nil
	case c.Format > Format:
		return failure.New(fmt.Sprintf("unsupported bundle format version %d: this kluster reads version %d", c.Format, Format), failure.Exit(failure.CodeUsage),
			failure.Hint("use the kluster %s binary from the bundle: tar -xf BUNDLE %s", c.Kluster, binaryFile))
	}
	return &ForeignError{fmt.Sprintf("%s has invalid format version %d", contentsFile, c.Format)}
}

// blobName returns the member name of a blob.
func blobName(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
