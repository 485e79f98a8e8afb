package boot

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// baseSpecPath is containerd's base OCI spec. The path is the same as in kind, because users edit
// this file and refer to it in their own runtime handlers.
const baseSpecPath = "/etc/containerd/cri-base.json"

// productHook is the OCI hook that hides the host's DMI product files from a container. It is
// needed because each container mounts a fresh /sys, which contains the host's files.
var productHook = []string{nodespec.NodeBinary, "hide-product"}

func (m *Machine) hasProductFiles() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(ProductFiles)), m.exists)
}

// baseSpec writes the base OCI spec for containers and returns its path. The command argument is a
// command line that prints the runtime's default spec. If command is empty, baseSpec returns "".
func baseSpec(ctx context.Context, m *Machine, command, hook []string) (string, error) {
	if len(command) == 0 {
		return "", nil
	}
	text, err := m.Kernel.Output(ctx, "", command[0], command[1:]...)
	if err != nil {
		return "", fmt.Errorf("getting the default OCI spec: %w", err)
	}
	if text, err = adaptSpec(text, hook); err != nil {
		return "", fmt.Errorf("parsing the default OCI spec: %w", err)
	}
	return baseSpecPath, m.writeUnlessEdited(baseSpecPath, text, 0o644)
}

// adaptSpec adds the hook, if any, to an OCI spec. It also removes the limit of 1,024 open files,
// to match containerd's behavior without a base spec.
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
