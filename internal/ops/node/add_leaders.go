package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const electionFlag = "--" + kubeadm.LeaderElection

// electLeaders enables leader election on the cluster's only control plane before more control
// planes join. The change is harmless, so it is not rolled back.
func (a *addition) electLeaders(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return nil
	}
	if err := turnOnElection(ctx, a.source.Node); err != nil {
		return fmt.Errorf("enabling leader election on %s: %w", a.source.Name, err)
	}
	return nil
}

func turnOnElection(ctx context.Context, n cluster.Node) error {
	var restart agentapi.Restart
	var manifests []nodespec.File
	for _, name := range ready.Elected {
		old, err := n.ReadFile(ctx, agentapi.Manifest(name))
		if err != nil && !errors.Is(err, provider.ErrNotFound) {
			return err
		}
		text := bytes.ReplaceAll(old, []byte(electionFlag+"=false"), []byte(electionFlag+"=true"))
		if !bytes.Equal(text, old) {
			restart.Containers = append(restart.Containers, name)
			manifests = append(manifests, nodespec.File{Path: agentapi.NextManifest(name), Mode: 0o600, Data: text})
		}
	}
	if len(manifests) == 0 {
		return nil
	}

	if err := n.PutFiles(ctx, manifests...); err != nil {
		return err
	}
	return agentclient.Restart(ctx, n, restart)
}
