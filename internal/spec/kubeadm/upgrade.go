package kubeadm

import (
	"fmt"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"
)

// UpgradeCommand returns the kubeadm command that upgrades a node to the given version. That
// version's kubeadm binary must already be installed. On the first control plane node, the command
// also upgrades the cluster's configuration. If downgrade is true, an older version is allowed. The
// config argument is the content of the node's ConfigFile, or nil.
func UpgradeCommand(to string, first, downgrade bool, config []byte) ([]string, error) {
	command := []string{"kubeadm", "upgrade", "node"}
	if first {
		command = []string{"kubeadm", "upgrade", "apply", to, "--yes"}
		if semver.Prerelease(to) != "" {
			command = append(command, "--allow-experimental-upgrades") // includes release candidates
		}
	}
	if downgrade {
		command = append(command, "--force", "--ignore-preflight-errors=all")
	} else {
		// SystemVerification needs the kernel configuration, which nodes do not have.
		command = append(command, "--ignore-preflight-errors=SystemVerification")
	}
	var doc object // the first document in the file
	if err := yaml.Unmarshal(config, &doc); err != nil {
		return nil, fmt.Errorf("reading %s: %w", ConfigFile, err)
	}
	if dir := str(child(doc, "patches"), "directory"); dir != "" {
		command = append(command, "--patches="+dir)
	}
	return command, nil
}
