package relocate

import (
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ServingIn returns the UIDs of the ready pods in an EndpointSlice.
func ServingIn(s *discoveryv1.EndpointSlice) []types.UID {
	var pods []types.UID
	for _, e := range s.Endpoints {
		if isPod(e.TargetRef) && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
			pods = append(pods, e.TargetRef.UID)
		}
	}
	return pods
}
