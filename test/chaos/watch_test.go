package chaos_test

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// watchEvery is the polling interval for etcd members and nodes.
const watchEvery = 250 * time.Millisecond

// repeat calls a function periodically until ctx is done.
func repeat(ctx context.Context, do func(context.Context)) { harness.Repeat(ctx, watchEvery, do) }

// etcdWatch polls every etcd member for its leader.
type etcdWatch struct {
	client    *etcdClient
	addresses map[string]string // IP addresses of the control plane nodes

	mu sync.Mutex
	// leaders maps each Raft term to the members that were leader in that term.
	leaders map[uint64]map[string]bool
}

// run polls all members until ctx is done. A newly elected leader still reports the term of its
// last applied entry, so a status counts only when it is seen twice.
func (w *etcdWatch) run(ctx context.Context) {
	var all sync.WaitGroup
	for name, address := range w.addresses {
		all.Go(func() {
			var last etcdStatus
			repeat(ctx, func(ctx context.Context) {
				now, err := w.client.status(ctx, address)
				if err == nil && now.leads() && last.leads() && now.Term == last.Term {
					w.led(now.Term, name)
				}
				last = now
			})
		})
	}
	all.Wait()
}

func (w *etcdWatch) led(term uint64, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.leaders[term] == nil {
		w.leaders[term] = map[string]bool{}
	}
	w.leaders[term][name] = true
}

// terms returns the number of terms that had a leader, and the largest number of leaders in one
// term.
func (w *etcdWatch) terms() (terms, most int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, names := range w.leaders {
		most = max(most, len(names))
	}
	return len(w.leaders), most
}

// leader returns the node of the etcd leader, or "".
func (w *etcdWatch) leader(ctx context.Context) string {
	for name, address := range w.addresses {
		if s, err := w.client.status(ctx, address); err == nil && s.leads() {
			return name
		}
	}
	return ""
}

// unfit returns the reason why etcd is unhealthy, or "" if all members vote, agree on the leader
// and have no alarms.
func (w *etcdWatch) unfit(ctx context.Context) string {
	leaders := map[uint64]bool{}
	for name, address := range w.addresses {
		s, err := w.client.status(ctx, address)
		switch {
		case err != nil:
			return name + ": " + err.Error()
		case s.Learner:
			return name + " is a learner"
		case s.Leader == 0:
			return name + " knows no leader"
		case len(s.Errors) > 0:
			return name + ": " + s.Errors[0]
		}
		leaders[s.Leader] = true
		if voters, learners, err := w.client.voters(ctx, address); err != nil || voters != nodes || learners != 0 {
			return name + " does not know three voters"
		}
	}
	if len(leaders) != 1 {
		return "members do not agree on the leader"
	}
	return ""
}

// nodeWatch records when nodes become NotReady.
type nodeWatch struct {
	apis []kubernetes.Interface // tried in order until one responds

	mu    sync.Mutex
	first map[string]time.Time
}

func (w *nodeWatch) run(ctx context.Context) {
	repeat(ctx, func(ctx context.Context) {
		for _, api := range w.apis {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			list, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
			cancel()
			if err == nil {
				w.saw(list.Items)
				return
			}
		}
	})
}

func (w *nodeWatch) saw(list []corev1.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range list {
		if _, ok := w.first[n.Name]; !ok && harness.NodeReady(n).Status != corev1.ConditionTrue {
			w.first[n.Name] = time.Now()
		}
	}
}
