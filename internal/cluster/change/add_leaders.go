package change

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// turnOnElection has the controller manager and the scheduler of a control plane that was
// alone take turns with others: the kubelet starts them again. It returns when those that
// work without an election have ended. A node also sees its pods' processes, which may have
// the same flag.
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

// electLeaders ends what a control plane did alone, before others join it. It stays so if
// the add fails, which does no harm.
func (a *addition) electLeaders(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return nil
	}
	if err := a.m.Provider.Exec(ctx, a.source.ID, provider.Command{Args: []string{"sh", "-ec", turnOnElection}}); err != nil {
		return fmt.Errorf("turning on leader election in %s: %w", a.source.Name, err)
	}
	return nil
}
