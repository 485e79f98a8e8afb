package reset

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSummaryGroupsOnlyWhatKlusterAdded(t *testing.T) {
	const ofStorage = "labels: {kluster.dev/addon: storage}"
	saved := objects{"configmaps/ns/edited": manifest("ConfigMap", "edited", ofStorage, "")}
	live := objects{
		"configmaps/ns/edited":      manifest("ConfigMap", "edited", ofStorage, "data: {a: b}"),
		"configmaps/ns/mine":        manifest("ConfigMap", "mine", "", ""),
		"deployments/ns/traefik":    manifest("Deployment", "traefik", "labels: {kluster.dev/addon: traefik}", ""),
		"namespaces/metallb-system": "{kind: Namespace, metadata: {name: metallb-system, labels: {app.kubernetes.io/managed-by: kluster}}}",
		"pods/metallb-system/a":     "{kind: Pod, metadata: {name: a, namespace: metallb-system}}",
	}
	want := []string{
		"changed ConfigMap ns/edited (data.a)", "added ConfigMap ns/mine", "kluster installed metallb (2 objects)", "kluster installed traefik (1 object)",
	}
	got := Summarize(changesOf(newBaseline(saved.state(t)).compare(live.state(t))))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
