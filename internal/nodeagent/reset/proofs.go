package reset

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"slices"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

const proofFile = "proof.json"

// proofs leaves out the files that it cannot use. Their checkpoints' pods then start again.
func (n *Node) proofs() map[string]agentapi.Proof {
	all := map[string]agentapi.Proof{}
	for _, id := range n.names(storeDir) {
		var proof agentapi.Proof
		if files.ReadJSON(n.path(storeDir, id, proofFile), &proof) == nil && proof.Version == agentapi.ProofVersion {
			all[id] = proof
		}
	}
	return all
}

func (n *Node) record(r agentapi.Record) error {
	proof := n.proofs()[r.ID]
	proof.Version = agentapi.ProofVersion
	if r.Containers != nil {
		proof.Containers = r.Containers
	}
	if r.Images != nil {
		proof.Images = r.Images
	}
	if proof.Started == nil || proof.Pristine == nil {
		proof.Started, proof.Pristine = map[string]string{}, map[string]string{}
	}
	for _, dir := range slices.Concat(r.Pristine, r.Started) {
		proof.Started[dir] = n.measure(agentapi.Volume{Dir: dir}).Fingerprint
	}
	for _, dir := range r.Pristine {
		proof.Pristine[dir] = proof.Started[dir]
	}
	return files.Write(n.path(storeDir, r.ID, proofFile), encode.JSON(proof), 0o600)
}

// probeAll returns the IDs of the running containers that are not ready. The kubelet would report that
// only after several periods.
func (c criClient) probeAll(ctx context.Context, containers []agentapi.Container, proofs map[string]agentapi.Proof) []string {
	failed := xslices.ParallelMap(containers, func(container agentapi.Container) string {
		var probe *agentapi.Probe
		for _, proof := range proofs {
			probe = cmp.Or(probe, proof.Containers[container.ID])
		}
		if probe == nil || !container.Running || c.passes(ctx, container.ID, *probe) {
			return ""
		}
		return container.ID
	})
	return xslices.Filter(failed, func(id string) bool { return id != "" })
}

func (c criClient) passes(ctx context.Context, container string, probe agentapi.Probe) bool {
	timeout := min(probe.Timeout, runtimeTimeout/3)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch {
	case probe.URL != "":
		return responds(ctx, probe.URL, probe.Header)
	case probe.Address != "":
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", probe.Address)
		return err == nil && conn.Close() == nil
	}
	request := &runtimeapi.ExecSyncRequest{ContainerId: container, Cmd: probe.Command, Timeout: int64(timeout.Seconds())}
	result, err := c.service.ExecSync(ctx, request)
	return err == nil && result.ExitCode == 0
}

// responds reports whether a health endpoint succeeds. Like the kubelet, it does not verify the server.
func responds(ctx context.Context, endpoint string, header http.Header, identity ...tls.Certificate) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint, nil)
	if err != nil {
		return false
	}
	maps.Copy(request.Header, header)
	request.Host = header.Get("Host")
	config := &tls.Config{InsecureSkipVerify: true, Certificates: identity}
	response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode < http.StatusBadRequest
}
