package fault

import (
	"context"
	"errors"
	"math/bits"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

var errNoTags = errors.New("the node image is too old to tag packets")

// usedTags returns the tags that faults use on any node.
func (h *injection) usedTags(ctx context.Context) (uint8, error) {
	byNode := make([]uint8, len(h.machines))
	err := inEach(ctx, h.env, h.machines, func(i int, n cluster.Node) error {
		err := runAgent(ctx, n, nil, &byNode[i], "tags")
		if err != nil && strings.Contains(err.Error(), "usage: kluster-node fault") {
			return errNoTags
		}
		return err
	})
	var used uint8
	for _, tags := range byNode {
		used |= tags
	}
	return used, err
}

// freeTags chooses a tag for each direction of a fault between pods. Latency always needs one, which
// also numbers its queue.
func freeTags(a faultspec.Active, used uint8) (faultspec.Tags, error) {
	var tags faultspec.Tags
	if !faultspec.HasPeerPods(a.Params) && a.Kind != faultspec.Latency {
		return tags, nil
	}
	in, out := a.Directions()
	if in {
		tags.Peers = lowestFree(used)
	}
	if out {
		tags.Targets = lowestFree(used | tags.Peers)
	}
	if tags.Bits() > faultspec.AllTags {
		return tags, failure.New("too many faults between pods are active; nothing was changed", failure.Exit(failure.CodeHost),
			failure.Hint("select several pods in one fault, or end a fault: kluster fault clear ID"))
	}
	return tags, nil
}

func lowestFree(used uint8) uint8 { return 1 << bits.TrailingZeros8(^used) }
