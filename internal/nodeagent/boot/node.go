package boot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// ReadNode reads the node's config under root. If there is none, it returns a zero Node, and the
// machine boots without joining a cluster.
func ReadNode(root string) (nodespec.Node, error) {
	var node nodespec.Node
	err := files.ReadJSON(filepath.Join("/", root, nodespec.NodeFile), &node)
	if errors.Is(err, os.ErrNotExist) {
		return nodespec.Node{}, nil
	}
	if err != nil {
		return nodespec.Node{}, fmt.Errorf("reading the node config: %w", err)
	}
	if node.Protocol != nodespec.Protocol {
		return nodespec.Node{}, fmt.Errorf("%s uses protocol %d, but kluster-node in this image uses protocol %d; use a node image that matches your kluster version",
			nodespec.NodeFile, node.Protocol, nodespec.Protocol)
	}
	return node, nil
}

func (m *Machine) recordNode(node nodespec.Node) error {
	return m.write(nodespec.NodeFile, string(encode.Indented(node)), 0o644)
}
