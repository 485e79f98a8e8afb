package create

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// configFile describes files that a component of a node cannot start without parsing.
type configFile struct {
	// pattern is a path in the node. Its last element may have wildcards.
	pattern string
	kind    input.Kind
	// check returns the keys that the component ignores. The node itself reports those of the runtimes.
	check func(text []byte, kubernetes string) ([]kubeadm.Flaw, error)
}

var kubeletFiles = []configFile{
	{"/var/lib/kubelet/config.yaml", input.MountedYAML, kubeadm.CheckKubeletFile},
	{kubeadm.DropInDir + "/*.conf", input.MountedYAML, kubeadm.CheckKubeletFile},
}

// runtimeFiles is keyed by cri.Patchable.File.
var runtimeFiles = map[string][]configFile{
	cri.ContainerdConfig.File: {{cri.ContainerdConfig.File, input.MountedTOML, checkTOML}},
	cri.CRIOConfig.File:       {{cri.CRIOConfig.File, input.MountedTOML, checkTOML}, {cri.CRIOConfig.File + ".d/*", input.MountedTOML, checkTOML}},
	cri.DockerConfig.File:     {{cri.DockerConfig.File, input.MountedJSON, checkJSON}},
}

// checkMountedConfig refuses a mounted file that the kubelet or the node's runtime cannot parse.
func checkMountedConfig(b *provision.Batch, access provider.Access) error {
	if !access.SeesFiles() {
		return nil
	}

	checked := map[string]bool{}
	for _, n := range b.Cfg.Nodes {
		choice, _ := n.Choice() // checkRuntimes has reported an error
		for _, config := range append(runtimeFiles[choice.Patchable.File], kubeletFiles...) {
			for _, file := range mountedFiles(n, config.pattern) {
				if checked[file] {
					continue
				}
				checked[file] = true
				if err := checkConfigFile(b, config, file); err != nil {
					return &cluster.InputError{Err: fmt.Errorf("%s, which node %s mounts: %w", file, n.Name, err)}
				}
			}
		}
	}
	return nil
}

func checkConfigFile(b *provision.Batch, config configFile, file string) error {
	content, err := os.Open(file)
	if err != nil {
		return nil //nolint:nilerr // the node reads it as root
	}
	defer content.Close()
	text, err := config.kind.Read(content)
	if err != nil {
		return err
	}

	flaws, err := config.check(text, b.Cfg.KubernetesVersion)
	for _, flaw := range flaws {
		b.Reporter.Note("warning: %s: %s", file, flaw.Text)
	}
	return err
}

// mountedFiles returns the host's files that a node sees at the paths of a pattern.
func mountedFiles(n clusterconfig.Node, pattern string) []string {
	var candidates []string
	if _, host := mountOf(n, pattern); host != "" {
		candidates, _ = filepath.Glob(host) // a bad pattern matches nothing
	}
	for _, m := range n.Mounts {
		if matches, _ := path.Match(pattern, m.ContainerPath); matches {
			candidates = append(candidates, m.HostPath)
		}
	}

	var files []string
	for _, file := range candidates {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
			files = append(files, file)
		}
	}
	return files
}

func checkTOML(text []byte, _ string) ([]kubeadm.Flaw, error) {
	err := toml.Unmarshal(text, new(struct{}))
	if at, hasPosition := errors.AsType[*toml.DecodeError](err); hasPosition {
		line, column := at.Position()
		return nil, fmt.Errorf("invalid TOML at line %d, column %d: %s", line, column, strings.TrimPrefix(err.Error(), "toml: "))
	}
	return nil, err
}

// checkJSON accepts an empty file, as dockerd does.
func checkJSON(text []byte, _ string) ([]kubeadm.Flaw, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}

	err := json.Unmarshal(text, new(struct{}))
	if at, hasPosition := errors.AsType[*json.SyntaxError](err); hasPosition {
		return nil, fmt.Errorf("invalid JSON at line %d: %w", 1+bytes.Count(text[:at.Offset], []byte("\n")), err)
	}
	return nil, err
}
