package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const defaultTimeout = 15 * time.Second

var timeouts = map[agentapi.EtcdAction]time.Duration{
	agentapi.EtcdHealth: 3 * time.Second, agentapi.EtcdSync: time.Minute,
	agentapi.EtcdSnapshot: 30 * time.Minute, agentapi.EtcdWrite: 5 * time.Minute,
}

// Do runs a request on a node that has the given address.
func Do(ctx context.Context, own netip.Addr, request agentapi.Etcd) (agentapi.EtcdReply, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeouts[request.Action], defaultTimeout))
	defer cancel()
	var reply agentapi.EtcdReply
	client, err := Connect(ctx, cmp.Or(request.At, own))
	if err != nil {
		return reply, err
	}
	defer client.Close()
	switch request.Action {
	case agentapi.EtcdHealth:
		err = checkHealth(ctx, client)
	case agentapi.EtcdSync:
		_, err = client.Get(ctx, "health") // a linearizable read
	case agentapi.EtcdSnapshot:
		reply.Snapshot, err = snapshot(ctx, client)
	case agentapi.EtcdWrite:
		err = write(ctx, client, request.Transactions)
	case agentapi.EtcdMembers:
		reply.Members, err = members(ctx, client)
	case agentapi.EtcdRemove:
		_, err = client.MemberRemove(ctx, request.Member)
	case agentapi.EtcdResign:
		_, err = client.MoveLeader(ctx, request.Member)
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		return reply, fmt.Errorf("etcd %s: %w", request.Action, err)
	}
	return reply, nil
}

// Objects returns the API server's entries.
func Objects(ctx context.Context, member netip.Addr) ([]agentapi.KeyValue, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	client, err := Connect(ctx, member)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	response, err := client.Get(ctx, Root, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	var all []agentapi.KeyValue
	for _, kv := range response.Kvs {
		all = append(all, agentapi.KeyValue{Key: string(kv.Key), Value: kv.Value})
	}
	return all, nil
}

func checkHealth(ctx context.Context, client *clientv3.Client) error {
	state, err := client.Status(ctx, client.Endpoints()[0])
	if err != nil {
		return err
	}
	for _, problem := range state.Errors {
		if strings.Contains(problem, "alarm") { // the other problem is a missing leader
			return errors.New(problem)
		}
	}
	return nil
}

func snapshot(ctx context.Context, client *clientv3.Client) ([]byte, error) {
	response, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		return nil, err
	}
	defer response.Snapshot.Close()
	return io.ReadAll(response.Snapshot)
}

func write(ctx context.Context, client *clientv3.Client, transactions [][]agentapi.KeyValue) error {
	for _, entries := range transactions {
		var operations []clientv3.Op
		for _, kv := range entries {
			if kv.Value == nil {
				operations = append(operations, clientv3.OpDelete(kv.Key))
			} else {
				operations = append(operations, clientv3.OpPut(kv.Key, string(kv.Value)))
			}
		}
		bounded, cancel := context.WithTimeout(ctx, defaultTimeout)
		_, err := client.Txn(bounded).Then(operations...).Commit()
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

func members(ctx context.Context, client *clientv3.Client) ([]agentapi.EtcdMember, error) {
	response, err := client.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return nil, err
	}
	var all []agentapi.EtcdMember
	for _, m := range response.Members {
		all = append(all, agentapi.EtcdMember{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, IsLearner: m.IsLearner})
	}
	return all, nil
}
