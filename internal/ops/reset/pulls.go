package reset

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// Since Kubernetes v1.35, the kubelet lets pods use a pulled image only under the names and with the
// credentials that it was pulled with. This file keeps a test's pulls from affecting the next test.

// pullAccess says who may use an image, by repository.
type pullAccess map[string]struct {
	IsPublic        bool            `json:"nodePodsAccessible"`
	Secrets         json.RawMessage `json:"kubernetesSecrets"`
	ServiceAccounts json.RawMessage `json:"kubernetesServiceAccounts"`
}

// accessIn leaves out the rest of a record, which changes with every pull.
func accessIn(text string) pullAccess {
	var record struct {
		Access pullAccess `json:"credentialMapping"`
	}
	_ = json.Unmarshal([]byte(text), &record) // the kubelet grants nothing for a damaged record either
	return record.Access
}

func (a pullAccess) isPublic() bool {
	for _, access := range a {
		if access.IsPublic {
			return true
		}
	}
	return false
}

// pullsToRestore returns the request for a node, or nil. A new image stays, with its record. A pool drops
// that record, and so must remove an image that needs credentials.
func (g goal) pullsToRestore(n nodeState, p plan) *agentapi.RestorePulls {
	proof := n.Proofs[g.id]
	if proof.Pulls == nil || n.Images == nil || p.isUnused {
		return nil
	}
	request := &agentapi.RestorePulls{Records: map[string]string{}}
	for name, pull := range n.Pulls {
		saved, isSaved := proof.Pulls[name]
		switch {
		case isSaved && reflect.DeepEqual(accessIn(saved), accessIn(pull.Text)):
		case isSaved:
			request.Records[name] = saved
		case hasImage(proof.Builds, pull.Image), p.isPooled && hasImage(proof.Images, pull.Image):
			request.Records[name] = ""
		case p.isPooled:
			request.Records[name] = ""
			if pull.Image != "" && !accessIn(pull.Text).isPublic() {
				request.Images = append(request.Images, pull.Image)
			}
		}
	}
	if len(request.Records) == 0 {
		return nil
	}
	return request
}

// hasImage takes IDs by tag. CRI-O can have several for one tag.
func hasImage(ids map[string]string, id string) bool {
	for _, listed := range ids {
		if id != "" && strings.Contains(listed, id) {
			return true
		}
	}
	return false
}

func (r *reset) restorePulls(ctx context.Context) error {
	return r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		request := r.goal.pullsToRestore(r.seen.nodes[n.Name], r.plan)
		if request == nil {
			return nil
		}
		return agentapi.Request{agentapi.StepRestorePulls.With(*request)}
	})
}
