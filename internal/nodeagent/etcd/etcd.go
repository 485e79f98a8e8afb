// Package etcd connects a control plane node to the members of its cluster's etcd.
package etcd

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// Root is the prefix of the API server's keys.
const Root = "/registry/"

// Connect returns a client of one member. It authenticates with the certificate of the node's own member.
func Connect(ctx context.Context, member netip.Addr) (*clientv3.Client, error) {
	dir := pki.Dir + "/etcd/"
	info := transport.TLSInfo{CertFile: dir + "server.crt", KeyFile: dir + "server.key", TrustedCAFile: dir + "ca.crt"}
	config, err := info.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("reading etcd's certificates: %w", err)
	}
	return Dial(ctx, netip.AddrPortFrom(member, nodespec.EtcdPort).String(), config)
}

// Dial fails at once if nothing listens at the address. etcd's client would keep trying.
func Dial(ctx context.Context, address string, config *tls.Config) (*clientv3.Client, error) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{address}, TLS: config, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithNoProxy()},
	})
	if err != nil {
		return nil, err
	}
	conn := client.ActiveConnection()
	conn.Connect()
	for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
		if state == connectivity.TransientFailure || !conn.WaitForStateChange(ctx, state) {
			client.Close()
			return nil, fmt.Errorf("cannot connect to etcd at %s", address)
		}
	}
	return client, nil
}

// WhileServing returns a context that ends when the member begins to shut down. An open watch would
// delay that by seven seconds.
func WhileServing(ctx context.Context, client *clientv3.Client) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		client.ActiveConnection().WaitForStateChange(ctx, connectivity.Ready)
		cancel()
	}()
	return ctx, cancel
}
