package userconf

import (
	"bytes"
	"encoding/json"
	"os"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// DockerNeedsFile holds the node's cri.DockerNeeds.
	DockerNeedsFile = "/etc/kluster/docker-needs.json"

	dockerRunDir    = "/run/kluster/docker"
	dockerFile      = dockerRunDir + "/daemon.json"
	dockerFlagsFile = dockerRunDir + "/flags"
)

// DockerDropIn makes Docker Engine's unit call PrepareDocker.
const DockerDropIn = cri.Mark + `[Service]
EnvironmentFile=-` + dockerFlagsFile + `
ExecStartPre=` + nodespec.NodeBinary + ` docker-config
ExecStart=
ExecStart=/usr/local/bin/dockerd $KLUSTER_FLAGS
`

// AmendedDaemon returns the user's daemon.json with what the node needs, or nil if it lacks nothing. If the file
// is invalid, Docker Engine reports that in its own words.
func AmendedDaemon(root string) (tomlkeys.Table, []containerdconf.Override, error) {
	var needs cri.DockerNeeds
	if err := files.ReadJSON(root+DockerNeedsFile, &needs); err != nil {
		return nil, nil, err
	}

	text, _ := os.ReadFile(root + cri.DockerConfig.File)
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a limit may be too large for a float64
	var daemon tomlkeys.Table
	if decoder.Decode(&daemon) != nil || daemon == nil {
		return nil, nil, nil //nolint:nilerr // see above
	}

	before := encode.JSON(daemon)
	overrides := needs.Apply(daemon)
	if bytes.Equal(before, encode.JSON(daemon)) {
		return nil, nil, nil
	}
	return daemon, overrides, nil
}

// PrepareDocker is like Prepare, for Docker Engine.
func PrepareDocker(root string) ([]containerdconf.Override, error) {
	if err := os.RemoveAll(root + dockerRunDir); err != nil {
		return nil, err
	}
	daemon, overrides, err := AmendedDaemon(root)
	if err != nil {
		return nil, err
	}
	if daemon == nil {
		return nil, nil
	}

	if err := files.Write(root+dockerFile, encode.Indented(daemon), 0o600); err != nil {
		return nil, err
	}
	return overrides, files.Write(root+dockerFlagsFile, []byte("KLUSTER_FLAGS=--config-file "+dockerFile+"\n"), 0o644)
}
