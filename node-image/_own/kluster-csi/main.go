// Command kluster-csi is a CSI driver for node-local volumes. A volume is a directory whose size is
// recorded but not enforced. A snapshot is a copy of that directory.
//
// The driver runs on every node with the standard CSI sidecars. One more instance runs with --place
// and assigns clones, restores and snapshots to the node that holds their source data.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path"
	"syscall"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	registerapi "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

// driverName is the driver's name in Kubernetes.
const driverName = "local.csi.kluster.dev"

type options struct {
	endpoint, registration, dir, node string
	place                             bool
}

func main() {
	var o options
	flag.StringVar(&o.endpoint, "endpoint", "/csi/csi.sock", "`PATH` of the CSI socket for the kubelet and sidecars")
	flag.StringVar(&o.registration, "registration", "", "`PATH` of the kubelet plugin registration socket; omit if this instance mounts no volumes")
	flag.StringVar(&o.dir, "dir", "/var/lib/csi-local", "`DIR` in which to store volumes and snapshots")
	flag.StringVar(&o.node, "node", "", "`NAME` of the node")
	flag.BoolVar(&o.place, "place", false, "assign clones, restores and snapshots to the node that holds their source data")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "kluster-csi:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context) error {
	if o.node == "" || flag.NArg() > 0 {
		return errors.New("--node is required, and positional arguments are not allowed")
	}
	s, err := openStore(o.dir, o.node)
	if err != nil {
		return err
	}
	work, ctx := errgroup.WithContext(ctx)
	refused := make(chan error, 1)
	server := newServer(s, registration{endpoint: o.endpoint, refused: refused})
	for _, socket := range []string{o.endpoint, o.registration} {
		if socket == "" {
			continue
		}
		l, err := listen(ctx, socket)
		if err != nil {
			return err
		}
		work.Go(func() error { return server.Serve(l) })
	}
	if o.place {
		work.Go(func() error { return placeInCluster(ctx) })
	}
	work.Go(func() error {
		defer server.GracefulStop()
		select {
		case err := <-refused:
			return err
		case <-ctx.Done():
			return nil
		}
	})
	return work.Wait()
}

func newServer(s *store, r registration) *grpc.Server {
	server := grpc.NewServer(grpc.UnaryInterceptor(logFailures))
	csi.RegisterIdentityServer(server, identity{})
	csi.RegisterControllerServer(server, &controller{store: s})
	csi.RegisterNodeServer(server, &node{store: s})
	registerapi.RegisterRegistrationServer(server, r)
	return server
}

// listen listens on a Unix socket. It replaces any stale socket left by a killed driver.
func listen(ctx context.Context, socket string) (net.Listener, error) {
	if err := os.Remove(socket); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return new(net.ListenConfig).Listen(ctx, "unix", socket)
}

func logFailures(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	answer, err := handle(ctx, req)
	if err != nil {
		slog.Warn(path.Base(info.FullMethod), "error", err)
	}
	return answer, err
}

func placeInCluster(ctx context.Context) error {
	config, err := rest.InClusterConfig()
	if err != nil {
		return err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	return newPlacer(client).run(ctx)
}
