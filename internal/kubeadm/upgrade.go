package kubeadm

import (
	"fmt"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"
)

// UpgradeCommand is the command line that brings what a node has of kubeadm's to the version
// to, of which the node has kubeadm already. The first control plane brings the cluster's
// configuration along, also back to an older version. config is the node's own ConfigFile, nil
// if it has none.
func UpgradeCommand(to string, first, back bool, config []byte) ([]string, error) {
	command := []string{"kubeadm", "upgrade", "node"}
	if first {
		command = []string{"kubeadm", "upgrade", "apply", to, "--yes"}
		if semver.Prerelease(to) != "" {
			command = append(command, "--allow-experimental-upgrades") // includes release candidates
		}
	}
	if back {
		command = append(command, "--force", "--ignore-preflight-errors=all")
	} else {
		// It looks for the configuration of a kernel, which nodes do not have.
		command = append(command, "--ignore-preflight-errors=SystemVerification")
	}
	var doc object // the first of the file
	if err := yaml.Unmarshal(config, &doc); err != nil {
		return nil, fmt.Errorf("reading %s: %w", ConfigFile, err)
	}
	if folder := str(child(doc, "patches"), "directory"); folder != "" {
		command = append(command, "--patches="+folder)
	}
	return command, nil
}
