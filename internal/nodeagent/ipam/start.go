package ipam

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// StartingPod identifies a pod that has been assigned addresses but has not started any containers.
type StartingPod struct {
	Namespace string       `json:"namespace"`
	Pod       string       `json:"pod"`
	UID       string       `json:"uid,omitempty"` // if the runtime provides it
	Addrs     []netip.Addr `json:"addrs"`
}

// Start returns a starting pod's identity and addresses, for network policy enforcement. It parses
// CNI_ARGS ("K=V;K=V"), which every runtime sets, and the IPAM plugin's result.
func Start(args string, result []byte) (StartingPod, error) {
	pod := map[string]string{}
	for word := range strings.SplitSeq(args, ";") {
		key, value, _ := strings.Cut(word, "=")
		pod[key] = value
	}
	s := StartingPod{Namespace: pod["K8S_POD_NAMESPACE"], Pod: pod["K8S_POD_NAME"], UID: pod["K8S_POD_UID"]}
	var got struct {
		IPs []struct {
			Address netip.Prefix `json:"address"`
		} `json:"ips"`
	}
	if err := json.Unmarshal(result, &got); err != nil {
		return s, fmt.Errorf("reading the pod's addresses: %w", err)
	}
	for _, ip := range got.IPs {
		s.Addrs = append(s.Addrs, ip.Address.Addr())
	}
	return s, nil
}

// EnforcedReply tells the IPAM plugin that the pod's policies are enforced, so the pod may start.
const EnforcedReply = "held\n"

// askPoll is how often Ask retries while the network policy socket does not respond.
const askPoll = 50 * time.Millisecond

// Ask blocks until a pod's policies are enforced. It returns immediately if the cluster has no
// policies, and fails if ctx is done before the gate replies.
func Ask(ctx context.Context, socket string, s StartingPod) error {
	for {
		err := ask(ctx, socket, s)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if !wait.For(ctx, askPoll) {
			return fmt.Errorf("waiting for the network policies of pod %s/%s: %w", s.Namespace, s.Pod, err)
		}
	}
}

func ask(ctx context.Context, socket string, s StartingPod) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := json.NewEncoder(conn).Encode(s); err != nil {
		return err
	}
	answer := make([]byte, len(EnforcedReply))
	if _, err := io.ReadFull(conn, answer); err != nil {
		return fmt.Errorf("no reply from the pod network service: %w", err)
	}
	return nil
}
