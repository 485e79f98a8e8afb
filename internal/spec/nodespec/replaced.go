package nodespec

const (
	// ReplacedFile lists the binaries installed with "kluster component", if there are any.
	ReplacedFile = "/etc/kluster/components.json"
	// ReplacedBin is the directory, on a volume, where "kluster component" installs binaries.
	ReplacedBin = "/var/lib/kubelet/kluster/components/bin"
	// ReplacedVersion is the format version of ReplacedFile.
	ReplacedVersion = 1
)

// Replaced lists the user's own binaries that were installed in a node with "kluster component".
type Replaced struct {
	Version    int           `json:"version"`
	Components []Replacement `json:"components"`
}

// Replacement describes one binary installed with "kluster component".
type Replacement struct {
	Name string `json:"name"`
	// Source is the path of the original binary or Go package on the user's machine.
	Source string `json:"source"`
	Digest string `json:"digest"` // "sha256:..."
	// Handler is set if the binary is a new runtime, installed with "kluster component add".
	Handler Handler `json:"handler,omitempty"`
}

// Handler says whether a runtime that the user added is an OCI runtime or a containerd shim.
type Handler string

// Kinds of handlers.
const (
	HandlerOCI  Handler = "oci"  // has runc's command line
	HandlerShim Handler = "shim" // is a containerd shim
)
