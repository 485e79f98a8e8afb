package apicall

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestPersistAndForbidden(t *testing.T) {
	const rbac = `User "kubernetes-admin" cannot patch resource "nodes" in API group "" at the cluster scope`
	for name, tt := range map[string]struct {
		reason   string
		denials  int
		succeeds bool
	}{
		"RBAC of a starting API server": {rbac, 3, true},
		"RBAC for good":                 {rbac, math.MaxInt, false},
		"admission":                     {"exceeded quota", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				calls := 0
				err := Persist(t.Context(), "patching", func(context.Context) error {
					if calls++; calls <= tt.denials {
						return apierrors.NewForbidden(Pods.GroupResource(), "a", errors.New(tt.reason))
					}
					return nil
				})
				if (err == nil) != tt.succeeds {
					t.Errorf("after %d calls: %v", calls, err)
				}
			})
		})
	}
}
