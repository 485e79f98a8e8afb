package servicelb

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
)

const (
	// cloudFinalizer is what a cloud provider's service controller adds to a Service before it
	// serves it.
	cloudFinalizer = "service.kubernetes.io/load-balancer-cleanup"
	// claimTime is how long a running cloud provider has to claim the first Service.
	claimTime = time.Second
)

// installUntilClaimed is like install, but stops MetalLB when a cloud provider claims a Service. Both
// serve every Service that has no class, and would overwrite each other's addresses.
func (s *Service) installUntilClaimed(ctx context.Context) error {
	group, groupCtx := errgroup.WithContext(ctx)
	unclaimed, claim := context.WithCancel(groupCtx)
	defer claim()
	group.Go(func() error {
		defer claim()
		return s.awaitService(groupCtx, isClaimed)
	})
	group.Go(func() error {
		err := s.install(unclaimed, claimTime)
		if unclaimed.Err() != nil {
			return nil
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	s.Log.Info("a cloud provider serves LoadBalancer Services; stopping MetalLB")
	s.persist(ctx, "cannot stop MetalLB", s.stop)
	return nil
}

func isClaimed(service *corev1.Service) bool {
	return needsMetalLB(service) && slices.Contains(service.Finalizers, cloudFinalizer)
}

func (s *Service) stop(ctx context.Context) error {
	state, err := s.Cluster.State(ctx)
	if err != nil {
		return err
	}
	if state == Foreign {
		return errForeign
	}
	return s.Cluster.Stop(ctx)
}
