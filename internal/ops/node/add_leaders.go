package node

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// turnOnElection is a script that enables leader election in the controller manager and scheduler
// manifests. The kubelet then restarts both, and the script waits for the old processes to exit.
// The search pattern is anchored so that it does not match other pods' processes with the same
// flag.
const turnOnElection = `flag=--` + kubeadm.LeaderElection + `
cd /etc/kubernetes
umask 077
for name in kube-controller-manager kube-scheduler; do
	if grep -q -- "$flag=false" manifests/$name.yaml; then
		sed "s/$flag=false/$flag=true/" manifests/$name.yaml >$name.new
		mv $name.new manifests/$name.yaml
	fi
done
while pgrep -f -- '` + electionOff + `' >/dev/null; do sleep 0.1; done`

const electionOff = `^kube-(controller-manager|scheduler) .*--` + kubeadm.LeaderElection + `=false`

// electLeaders enables leader election on the cluster's only control plane before more control
// planes join. The change is harmless, so it is not rolled back.
func (a *addition) electLeaders(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return nil
	}
	if err := a.source.Exec(ctx, provider.Command{Args: []string{"sh", "-ec", turnOnElection}}); err != nil {
		return fmt.Errorf("enabling leader election on %s: %w", a.source.Name, err)
	}
	return nil
}
