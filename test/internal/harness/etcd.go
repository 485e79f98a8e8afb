package harness

import (
	"context"
	"encoding/json"
	"fmt"
)

// Member is an entry in the output of etcdctl member list.
type Member struct {
	ID         uint64   `json:"ID"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
	Learner    bool     `json:"isLearner"`
}

const etcdPKI = "/etc/kubernetes/pki/etcd/"

// EtcdMembers returns the member list from the etcd on a control-plane node.
func (c *Cluster) EtcdMembers(ctx context.Context, node string) ([]Member, error) {
	var list struct{ Members []Member }
	err := etcdctl(ctx, c, node, &list, "member", "list")
	return list.Members, err
}

// EtcdVoters returns the number of healthy voting members, as seen from a control-plane node.
func (c *Cluster) EtcdVoters(ctx context.Context, node string) (int, error) {
	members, err := c.EtcdMembers(ctx, node)
	if err != nil {
		return 0, err
	}
	var health []struct {
		Endpoint string
		Health   bool
	}
	if err := etcdctl(ctx, c, node, &health, "endpoint", "health", "--cluster"); err != nil {
		return 0, err
	}
	healthy := map[string]bool{}
	for _, h := range health {
		healthy[h.Endpoint] = h.Health
	}
	voters := 0
	for _, m := range members {
		if !m.Learner && len(m.ClientURLs) > 0 && healthy[m.ClientURLs[0]] {
			voters++
		}
	}
	return voters, nil
}

// etcdctl runs etcdctl in a node's etcd static pod. It connects to "localhost" because etcd listens
// on 127.0.0.1 or ::1, depending on the cluster's IP family.
func etcdctl(ctx context.Context, c *Cluster, node string, into any, args ...string) error {
	cmd := append([]string{
		"etcdctl", "--endpoints=https://localhost:2379", "--cacert=" + etcdPKI + "ca.crt",
		"--cert=" + etcdPKI + "server.crt", "--key=" + etcdPKI + "server.key", "--write-out=json",
	}, args...)
	r := c.PodExec(ctx, "kube-system", "etcd-"+node, cmd...)
	// "endpoint health" exits with status 1 if any member is unhealthy, but still prints its
	// report.
	if err := json.Unmarshal([]byte(r.Stdout), into); err != nil {
		return fmt.Errorf("parsing etcdctl output: %w\n%s", err, r)
	}
	return nil
}
