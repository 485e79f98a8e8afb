// Command kluster-containerd streams images from stdin into containerd, layer by layer.
//
// "ctr images import" passes its input through two processes, and hashes and writes each layer
// twice: as a blob and unpacked. This command unpacks each layer as it is read and turns it into a
// snapshot. It then imports only the image metadata with ctr, which finds the snapshots and so does
// not need the layers.
//
// The input is an image archive that is valid in both OCI and Docker format. Entries with the owner
// name "layer" are plain or gzipped layers; layers that containerd already has may be omitted.
// Either all images are imported or none.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	leasesapi "github.com/containerd/containerd/api/services/leases/v1"
	snapshotsapi "github.com/containerd/containerd/api/services/snapshots/v1"
	"github.com/containerd/containerd/v2/core/leases"
	leasesproxy "github.com/containerd/containerd/v2/core/leases/proxy"
	snapshotsproxy "github.com/containerd/containerd/v2/core/snapshots/proxy"
	"github.com/containerd/containerd/v2/pkg/namespaces"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	socket      = "unix:///run/containerd/containerd.sock"
	namespace   = "k8s.io"
	snapshotter = "overlayfs"
	// base is the staging directory. It must be on the same file system as the snapshots.
	base = "/var/lib/containerd/kluster-load"
	// leaseTime is how long containerd keeps unreferenced snapshots if this process is killed.
	leaseTime = time.Hour
	// endTime is the timeout for deleting the lease.
	endTime = 10 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "kluster-containerd:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	if len(os.Args) > 1 {
		return errors.New("usage: kluster-containerd < STREAM")
	}
	dir, free, err := ownFolder(base)
	if err != nil {
		return fmt.Errorf("creating a staging directory: %w", err)
	}
	defer func() { err = errors.Join(err, free()) }()
	c, err := read(ctx, os.Stdin, dir)
	if err != nil {
		return err
	}
	images, err := c.images()
	if err != nil {
		return err
	}
	// Run one import at a time, because imports that share layers would create the same snapshots.
	unlock, err := lockParent(base)
	if err != nil {
		return fmt.Errorf("waiting for other loads: %w", err)
	}
	err = load(ctx, c, images)
	unlock()
	return err
}

// load creates the snapshots and imports the image metadata. A lease protects the snapshots until
// the images reference them. It uses gRPC directly, because containerd's client package would
// double the amount of code to compile.
func load(ctx context.Context, c *content, images []image) (err error) {
	daemon, err := grpc.NewClient(socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("connecting to containerd: %w", err)
	}
	defer daemon.Close()
	ctx = namespaces.WithNamespace(ctx, namespace)
	leased := leasesproxy.NewLeaseManager(leasesapi.NewLeasesClient(daemon))
	lease, err := leased.Create(ctx, leases.WithRandomID(), leases.WithExpiration(leaseTime))
	if err != nil {
		return fmt.Errorf("creating a containerd lease: %w", err)
	}
	defer func() {
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTime)
		defer cancel()
		err = errors.Join(err, leased.Delete(end, lease))
	}()
	ctx = leases.WithLease(ctx, lease.ID)
	snapshots := snapshotsproxy.NewSnapshotter(snapshotsapi.NewSnapshotsClient(daemon), snapshotter)
	for _, img := range images {
		if err := img.snapshots(ctx, snapshots, c.layers); err != nil {
			return err
		}
	}
	return c.name(ctx)
}
