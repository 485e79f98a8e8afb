package reset

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestATestsPullsDoNotAffectTheNextTest(t *testing.T) {
	record := func(time, access string) string {
		return fmt.Sprintf(`{"lastUpdatedTime": %q, "credentialMapping": {"example.com/app": %s}}`, time, access)
	}
	const public, private = `{"nodePodsAccessible": true}`, `{"kubernetesSecrets": [{"name": "s"}]}`
	dropped := &agentapi.RestorePulls{Records: map[string]string{"file": ""}}
	for name, c := range map[string]struct {
		saved, now, image string
		isPooled          bool
		want              *agentapi.RestorePulls
	}{
		"the same pull again": {saved: record("1", private), now: record("2", private), image: "1"},
		"wider access": {
			saved: record("1", private), now: record("2", public), image: "1",
			want: &agentapi.RestorePulls{Records: map[string]string{"file": record("1", private)}},
		},
		"a loaded image":         {now: record("1", private), image: "1", want: dropped},
		"a new image":            {now: record("1", private), image: "new"},
		"a public one in a pool": {now: record("1", public), image: "new", isPooled: true, want: dropped},
		"a private one in a pool": {
			now: record("1", private), image: "new", isPooled: true,
			want: &agentapi.RestorePulls{Records: dropped.Records, Images: []string{"new"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			proof := n.Proofs["ID"]
			proof.Pulls = map[string]string{}
			if c.saved != "" {
				proof.Pulls["file"] = c.saved
			}
			n.Proofs["ID"], n.Pulls = proof, map[string]agentapi.Pull{"file": {Text: c.now, Image: c.image}}
			if diff := cmp.Diff(c.want, w.goal.pullsToRestore(*n, plan{isPooled: c.isPooled})); diff != "" {
				t.Errorf("request (-want +got):\n%s", diff)
			}
		})
	}
}
