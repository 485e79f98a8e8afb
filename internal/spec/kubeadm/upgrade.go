package kubeadm

import (
	"fmt"
	"strings"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"
)

// Upgrade describes one run of "kubeadm upgrade".
type Upgrade struct {
	// To is the version of the installed kubeadm.
	To string
	// IsFirst is true on the first control plane, which also upgrades the cluster's configuration.
	IsFirst bool
	// IsDowngrade allows an older version.
	IsDowngrade bool
	// LacksDNS and LacksProxy are true if the cluster does not have that add-on. kubeadm would install it.
	LacksDNS, LacksProxy bool
	// LacksPodNetwork keeps the nodes from becoming Ready, and kubeadm's test pod from starting.
	LacksPodNetwork bool
}

// ignoredChecks returns the preflight checks that must not fail the upgrade.
func (u Upgrade) ignoredChecks() []string {
	if u.IsDowngrade {
		return []string{"all"}
	}
	checks := []string{"SystemVerification"} // it needs the kernel configuration, which nodes do not have
	if u.IsFirst && u.LacksPodNetwork {
		checks = append(checks, "CreateJob", "ControlPlaneNodesReady")
	}
	if u.IsFirst && u.LacksDNS {
		checks = append(checks, "CoreDNSUnsupportedPlugins", "CoreDNSMigration")
	}
	return checks
}

// skippedPhases returns none before v1.32, whose kubeadm skips an add-on that has no ConfigMap.
func (u Upgrade) skippedPhases() []string {
	if semver.Compare(semver.MajorMinor(u.To), "v1.32") < 0 {
		return nil
	}
	var phases []string
	if u.LacksDNS {
		phases = append(phases, "addon/coredns")
	}
	if u.LacksProxy {
		phases = append(phases, "addon/kube-proxy")
	}
	return phases
}

// Command returns the command line. config is the content of the node's ConfigFile, or nil.
func (u Upgrade) Command(config []byte) ([]string, error) {
	command := []string{"kubeadm", "upgrade", "node"}
	if u.IsFirst {
		command = []string{"kubeadm", "upgrade", "apply", u.To, "--yes"}
		if semver.Prerelease(u.To) != "" {
			command = append(command, "--allow-experimental-upgrades") // includes release candidates
		}
	}
	if u.IsDowngrade {
		command = append(command, "--force")
	}
	command = append(command, "--ignore-preflight-errors="+strings.Join(u.ignoredChecks(), ","))
	if phases := u.skippedPhases(); len(phases) > 0 {
		command = append(command, "--skip-phases="+strings.Join(phases, ","))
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
