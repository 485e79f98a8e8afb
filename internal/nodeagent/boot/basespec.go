package boot

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// baseSpecPath is kind's, which users edit and name in their own runtime handlers.
const baseSpecPath = "/etc/containerd/cri-base.json"

// productHook is the OCI hook that hides the host's product files in a container: it
// gets a /sys of its own, with the host's files in it.
var productHook = []string{nodespec.NodeBinary, "hide-product"}

// showsProduct reports whether the machine shows product files.
func (m *Machine) showsProduct() bool {
	for target := range ProductFiles {
		if m.exists(target) {
			return true
		}
	}
	return false
}

// baseSpec writes the OCI spec that containers start from, and returns its path. command
// prints the runtime's default spec; without one, the path is "".
func (m *Machine) baseSpec(ctx context.Context, command, hook []string) (string, error) {
	if len(command) == 0 {
		return "", nil
	}
	text, err := m.Kernel.Output(ctx, "", command[0], command[1:]...)
	if err != nil {
		return "", fmt.Errorf("asking for the default OCI spec: %w", err)
	}
	if text, err = adaptSpec(text, hook); err != nil {
		return "", fmt.Errorf("reading the default OCI spec: %w", err)
	}
	return baseSpecPath, m.writeChanged(baseSpecPath, text, 0o644)
}

// adaptSpec adds a hook, if there is one, and removes the limit of 1,024 open files, as
// containerd does when it has no base spec.
func adaptSpec(spec string, hook []string) (string, error) {
	var fields, process map[string]json.RawMessage
	if err := json.Unmarshal([]byte(spec), &fields); err != nil {
		return "", err
	}
	if err := json.Unmarshal(fields["process"], &process); err != nil {
		return "", err
	}
	delete(process, "rlimits")
	fields["process"] = encode.JSON(process)
	if hook != nil {
		fields["hooks"] = encode.JSON(map[string]any{
			"createContainer": []map[string]any{{"path": hook[0], "args": append([]string{"kluster-node"}, hook[1:]...)}},
		})
	}
	return string(encode.Indented(fields)), nil
}
