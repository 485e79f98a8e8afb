package apicall

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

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

func TestPersistOutlastsAStartingServer(t *testing.T) {
	denied := errors.New(`User "kubernetes-admin" cannot create resource "pods"`)
	for name, first := range map[string]func(context.Context) error{
		"a request hangs":     func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"RBAC is not loaded":  func(context.Context) error { return apierrors.NewForbidden(Pods.GroupResource(), "a", denied) },
		"the connection dies": func(context.Context) error { return errors.New("http2: client connection lost") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				calls := 0
				err := Persist(ctx, "creating a pod", func(ctx context.Context) error {
					if calls++; calls == 1 {
						return first(ctx)
					}
					return nil
				})
				if err != nil || calls != 2 {
					t.Errorf("got %v after %d calls, want success after 2", err, calls)
				}
			})
		})
	}
}
