package provision

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

func newBatch() *Batch {
	return New(cluster.New(providertest.New(), cluster.Options{}), &clusterconfig.Cluster{Name: "c"})
}

func TestPersistOutlastsAStartingServer(t *testing.T) {
	denied := errors.New(`User "kubernetes-admin" cannot create resource "pods"`)
	for name, first := range map[string]func(context.Context) error{
		"a request hangs":     func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"RBAC is not loaded":  func(context.Context) error { return apierrors.NewForbidden(apicall.Pods.GroupResource(), "a", denied) },
		"the connection dies": func(context.Context) error { return errors.New("http2: client connection lost") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				calls := 0
				err := newBatch().Persist(ctx, "creating a pod", func(ctx context.Context) error {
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

func TestPersistEndsWithTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		b := newBatch()
		b.Nodes[b.Balancer()] = provider.Node{} // the provider no longer has it

		err := b.Persist(ctx, "creating a pod", func(context.Context) error { return syscall.ECONNREFUSED })
		if want := "nodes were removed"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	})
}
