package requests

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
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

func (n *Node) writeProof(id string, proof agentapi.Proof) error {
	proof.Version = agentapi.ProofVersion
	return files.Write(n.path(storeDir, id, proofFile), encode.JSON(proof), 0o600)
}

func (n *Node) record(ctx context.Context, r agentapi.Record) error {
	proof := n.proofs()[r.ID]
	if r.Containers != nil {
		proof.Containers = r.Containers
	}
	if r.Images != nil {
		proof.Images = r.Images
	}
	if r.Builds != nil {
		proof.Builds = r.Builds
	}
	if proof.Started == nil || proof.Pristine == nil {
		proof.Started, proof.Pristine = map[string]string{}, map[string]string{}
	}
	if proof.WithoutLogs == nil {
		proof.WithoutLogs = map[string]string{}
	}
	for _, dir := range slices.Concat(r.Pristine, r.Started) {
		measured := n.measure(agentapi.Volume{Dir: dir})
		proof.Started[dir], proof.WithoutLogs[dir] = measured.Fingerprint, measured.WithoutLogs
	}
	for _, dir := range r.Pristine {
		proof.Pristine[dir] = proof.Started[dir]
	}
	if r.SavesPulls {
		proof.Pulls = n.pullRecords()
	}
	if r.Pods != nil {
		var err error
		if proof.Pods, err = n.savePods(ctx, r.ID, r.Pods); err != nil {
			return err
		}
	}
	if err := n.writeProof(r.ID, proof); err != nil {
		return err
	}
	return n.pruneSnapshotProofs()
}

func (n *Node) savePods(ctx context.Context, id string, pods []agentapi.NewPod) (map[types.UID]agentapi.SavedPod, error) {
	withFiles, err := ownFiles{n}.save(ctx, id, pods)
	if err != nil {
		return nil, err
	}
	ports := n.ports(xslices.Map(pods, func(pod agentapi.NewPod) types.UID { return pod.UID }))

	saved := map[types.UID]agentapi.SavedPod{}
	for _, pod := range pods {
		saved[pod.UID] = agentapi.SavedPod{Ports: ports[pod.UID], HasFiles: slices.Contains(withFiles, pod.UID), Unsaved: pod.Unsaved}
	}
	return saved, nil
}

// maxSnapshotProofs is small, because every look at a node reads all proofs.
const maxSnapshotProofs = 10

// pruneSnapshotProofs keeps those that were saved or restored last.
func (n *Node) pruneSnapshotProofs() error {
	written := map[string]time.Time{}
	for _, dir := range n.glob(storeDir + "/" + agentapi.SnapshotProofPrefix + "*") {
		if info, err := os.Stat(n.path(dir)); err == nil {
			written[dir] = info.ModTime()
		}
	}
	newestFirst := slices.SortedFunc(maps.Keys(written), func(a, b string) int { return written[b].Compare(written[a]) })

	for _, dir := range newestFirst[min(len(newestFirst), maxSnapshotProofs):] {
		if err := os.RemoveAll(n.path(dir)); err != nil {
			return err
		}
	}
	return nil
}

// followImages gives the checkpoints' builds the IDs that they have in a new runtime, and the pull records of
// those IDs.
func (n *Node) followImages(ctx context.Context, before map[string]string) error {
	if len(before) == 0 {
		return nil
	}
	after, err := n.imageIDs(ctx)
	if err != nil {
		return err
	}
	for id, proof := range n.proofs() {
		for tag, build := range proof.Builds {
			if build == before[tag] {
				proof.Builds[tag] = after[tag]
			}
		}
		addCopiedPulls(proof.Pulls, n.pullRecords())
		if err := n.writeProof(id, proof); err != nil {
			return err
		}
	}
	return nil
}

// addCopiedPulls adds the current records that grant the same access as a saved one.
func addCopiedPulls(saved, current map[string]string) {
	accessIn := func(text string) string {
		var record pullRecord
		_ = json.Unmarshal([]byte(text), &record) // a damaged record grants nothing
		return string(encode.JSON(record.Repositories))
	}

	granted := xslices.Map(slices.Collect(maps.Values(saved)), accessIn)
	for name, text := range current {
		if saved[name] == "" && slices.Contains(granted, accessIn(text)) {
			saved[name] = text
		}
	}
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
