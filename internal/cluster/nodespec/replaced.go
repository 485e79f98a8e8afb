package nodespec

const (
	// ReplacedFile holds Replaced as JSON. It exists only if the node has local binaries.
	ReplacedFile = "/etc/kluster/components.json"
	// ReplacedBin is the directory of those binaries. It is on a volume.
	ReplacedBin = "/var/lib/kubelet/kluster/components/bin"
	// ReplacedVersion is the format version of ReplacedFile.
	ReplacedVersion = 1
)

// Replaced lists the local binaries that "kluster component" installed in a node.
type Replaced struct {
	Version    int           `json:"version"`
	Components []Replacement `json:"components"`
}

// Replacement describes one local binary.
type Replacement struct {
	Name string `json:"name"`
	// Source is the path of the binary or Go package on the host that installed it.
	Source string `json:"source"`
	Digest string `json:"digest"` // "sha256:..."
	// Handler is set for a runtime that has no stock binary.
	Handler Handler `json:"handler,omitempty"`
}

// Handler is the kind of binary behind an added runtime handler.
type Handler string

// Kinds of handlers.
const (
	HandlerOCI  Handler = "oci"  // has runc's command line
	HandlerShim Handler = "shim" // is a containerd shim
)
