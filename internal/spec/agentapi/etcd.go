package agentapi

import (
	"net/netip"
)

// EtcdAction is a request to an etcd member.
type EtcdAction string

// The values of Etcd.Action.
const (
	// EtcdHealth needs no quorum.
	EtcdHealth EtcdAction = "health"
	// EtcdSync waits until the member has applied every acknowledged write.
	EtcdSync     EtcdAction = "sync"
	EtcdSnapshot EtcdAction = "snapshot"
	EtcdWrite    EtcdAction = "write"
	EtcdMembers  EtcdAction = "member list"
	EtcdRemove   EtcdAction = "member remove"
	// EtcdResign fails unless the member is the leader.
	EtcdResign EtcdAction = "resign"
)

// Etcd is a request that a control plane node sends to an etcd member.
type Etcd struct {
	Action EtcdAction
	// At is the member's address. It defaults to the node's own.
	At netip.Addr `json:",omitzero"`
	// Member is the member to remove, or the next leader.
	Member uint64 `json:",omitzero"`
	// Transactions are written in order. A nil value deletes its key.
	Transactions [][]KeyValue `json:",omitzero"`
}

// KeyValue is an entry of etcd.
type KeyValue struct {
	Key   string
	Value []byte
}

// EtcdReply holds the result of EtcdMembers or EtcdSnapshot.
type EtcdReply struct {
	Members  []EtcdMember `json:",omitzero"`
	Snapshot []byte       `json:",omitzero"`
}

// EtcdMember is an entry in etcd's member list. Name is empty until the member has started.
type EtcdMember struct {
	ID        uint64
	Name      string
	PeerURLs  []string
	IsLearner bool
}

// StageEtcd unpacks a snapshot next to the member's data. Members and Token are the values of etcd's
// flags --initial-cluster and --initial-cluster-token.
type StageEtcd struct {
	Snapshot       []byte
	Members, Token string
}

// SwapEtcd restarts the control plane on the staged data.
type SwapEtcd struct {
	// After is the peer address of the member that must be up first, if any.
	After string
}
