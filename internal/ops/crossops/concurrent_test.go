package crossops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// act is an operation on cluster "c".
type act struct {
	name string
	do   func(t *testing.T, l *clustertest.Lab, p provider.Provider) error
	// first sets up the initial state.
	first func(t *testing.T, l *clustertest.Lab)
}

func createC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := create.Run(t.Context(), l.Env(t, p), labCreate(t, l, "c"))
	return err
}

func deleteC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := cleanup.Delete(t.Context(), l.Env(t, p), "c", l.Config)
	return err
}

func startC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := lifecycle.Run(t.Context(), l.Env(t, p), lifecycle.Options{Verb: lifecycle.Start, Cluster: "c", Timeout: time.Minute})
	return err
}

// nothing sets up no state. It is used for operations that create the cluster.
func nothing(*testing.T, *clustertest.Lab) {}

func aCluster(t *testing.T, l *clustertest.Lab) {
	t.Helper()
	if err := createC(t, l, l); err != nil {
		t.Fatal(err)
	}
}

func aStoppedCluster(t *testing.T, l *clustertest.Lab) {
	t.Helper()
	aCluster(t, l)
	if _, err := lifecycle.Run(t.Context(), l.Env(t, l), lifecycle.Options{Verb: lifecycle.Stop, Cluster: "c"}); err != nil {
		t.Fatal(err)
	}
}

var acts = []act{
	{"create", createC, nothing},
	{"delete", deleteC, aCluster},
	{"start", startC, aStoppedCluster},
}

// TestPairsOfOneName races two operations on the same cluster name. It pauses the first operation
// at each of its provider calls in turn, and runs the second to completion. The result must be a
// complete cluster or no cluster.
func TestPairsOfOneName(t *testing.T) {
	for _, one := range acts {
		for _, other := range acts {
			t.Run(one.name+" and "+other.name, func(t *testing.T) {
				pairs(t, one, other)
			})
		}
	}
}

func pairs(t *testing.T, one, other act) {
	t.Helper()
	for call, met := 1, true; met; call++ {
		t.Run(fmt.Sprint("call ", call), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				one.first(t, l)
				met = false
				var otherErr error
				l.AtCall(call, func() error {
					met = true
					otherErr = other.do(t, l, l)
					return nil
				})
				oneErr := one.do(t, l, l)
				l.Fake.Fail = nil
				if !met { // the first operation made fewer calls
					return
				}
				checkPair(t, l, one, other, oneErr, otherErr)
			})
		})
	}
}

// checkPair checks that two racing operations left a complete cluster or no cluster, and that their
// errors are consistent with that result.
func checkPair(t *testing.T, l *clustertest.Lab, one, other act, oneErr, otherErr error) {
	t.Helper()
	for _, end := range []struct {
		act
		err error
	}{{one, oneErr}, {other, otherErr}} {
		if end.name == "delete" && end.err != nil {
			t.Errorf("delete: %v", end.err)
		}
	}
	nodes, err := l.Nodes(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil {
		t.Fatal(err)
	}
	if len(nodes) > 0 {
		l.CheckComplete(t, "c")
	} else {
		l.CheckGone(t, "c")
	}
	if one.name == "create" && other.name == "create" {
		lost := (*clusterstate.ExistsError)(nil)
		if (oneErr == nil) == (otherErr == nil) || !errors.As(errors.Join(oneErr, otherErr), &lost) || len(nodes) == 0 {
			t.Errorf("two creates: %v and %v, %d machines", oneErr, otherErr, len(nodes))
		}
	}
}

// TestCreateThatIsDeletedSaysSo deletes a cluster while it is being created. The error must mention
// the deletion, not just the step that failed because of it.
func TestCreateThatIsDeletedSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		onStep := func(_ context.Context, step string) {
			if step == "readiness" {
				if err := deleteC(t, l, l); err != nil {
					t.Error(err)
				}
			}
		}
		began := time.Now()
		_, err := create.Run(steps.OnStep(t.Context(), onStep), l.Env(t, l), opt)
		if err == nil || !strings.HasPrefix(err.Error(), `cluster "c" was deleted while it was being created: `) {
			t.Errorf("err = %v", err)
		}
		if took := time.Since(began); took >= opt.Wait {
			t.Errorf("it noticed after %v", took)
		}
		l.CheckGone(t, "c")
	})
}

// TestStartOfAClusterThatIsDeleted checks that start does not wait for a deleted cluster.
func TestStartOfAClusterThatIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		aStoppedCluster(t, l)
		env := l.Env(t, l)
		env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
			if err := deleteC(t, l, l); err != nil {
				t.Error(err)
			}
			return fake.NewSimpleClientset(), nil, nil // its nodes never register
		}
		_, err := lifecycle.Run(t.Context(), env, lifecycle.Options{Verb: lifecycle.Start, Cluster: "c", Timeout: time.Hour})
		if err == nil || !strings.Contains(err.Error(), `cluster "c" was deleted during the wait`) {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

// reading reads the kubeconfig in a loop until stop is called; stop returns the number of reads.
// The file must always be valid and contain the unrelated entry.
func reading(t *testing.T, l *clustertest.Lab) (stop func() int) {
	t.Helper()
	done := make(chan struct{})
	reads := make(chan int)
	go func() {
		n := 0
		defer func() { reads <- n }()
		var checked []byte
		for ticks := time.Tick(time.Millisecond); ; n++ {
			text, err := os.ReadFile(l.Config)
			if err == nil && (n == 0 || !bytes.Equal(text, checked)) { // parsing takes far longer than reading
				checked, err = text, checkForeignEntry(text)
			}
			if err != nil {
				t.Errorf("read %d: %v", n, err)
				return
			}
			select {
			case <-done:
				return
			case <-ticks:
			}
		}
	}()
	return func() int { close(done); return <-reads }
}

func checkForeignEntry(kubeconfig []byte) error {
	c, err := clientcmd.Load(kubeconfig)
	if err != nil {
		return err
	}
	if c.Contexts[clustertest.ForeignContainer] == nil {
		return errors.New("somebody's entry is lost")
	}
	return nil
}

// together calls f concurrently for each i from 0 to n-1.
func together(n int, f func(i int)) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { f(i) })
	}
	group.Wait()
}

// TestManyClustersShareOneKubeconfig creates 20 clusters at once, then 20 more while the
// first ones are deleted, each with its own environment.
func TestManyClustersShareOneKubeconfig(t *testing.T) {
	l := clustertest.NewLab(t)
	conf := `{apiVersion: v1, kind: Config, clusters: [{name: somebodys, cluster: {server: "https://other.test"}}],
  contexts: [{name: somebodys, context: {cluster: somebodys, user: somebodys}}], users: [{name: somebodys, user: {token: t}}]}`
	if err := os.WriteFile(l.Config, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	const many = 20
	name := func(set string, i int) string { return fmt.Sprintf("%s%d", set, i) }
	create := func(set string, i int) {
		opt := labCreate(t, l, name(set, i))
		opt.Wait = time.Minute // allow for many parallel creates on a busy host
		if _, err := create.Run(t.Context(), l.Env(t, l), opt); err != nil {
			t.Error(err)
		}
	}
	check := func(set string) {
		want := []string{clustertest.ForeignContainer}
		for i := range many {
			want = append(want, naming.Kluster.Context(name(set, i)))
			l.CheckComplete(t, name(set, i))
		}
		slices.Sort(want)
		if got := l.Entries(t); !slices.Equal(got, want) {
			t.Errorf("entries %v, want %v", got, want)
		}
	}
	stop := reading(t, l)
	together(many, func(i int) { create("a", i) })
	check("a")
	together(2*many, func(i int) {
		if i < many {
			create("b", i)
			return
		}
		if _, err := cleanup.Delete(t.Context(), l.Env(t, l), name("a", i-many), l.Config); err != nil {
			t.Error(err)
		}
	})
	check("b")
	together(many, func(i int) {
		if _, err := cleanup.Delete(t.Context(), l.Env(t, l), name("b", i), l.Config); err != nil {
			t.Error(err)
		}
	})
	reads := stop()
	if got := l.Entries(t); !slices.Equal(got, []string{clustertest.ForeignContainer}) {
		t.Errorf("entries %v", got)
	}
	for _, set := range []string{"a", "b"} {
		for i := range many {
			l.CheckGone(t, name(set, i))
		}
	}
	t.Logf("the file was read %d times", reads)
}

// TestDeleteDuringLifecycleCommand checks that delete does not wait for lifecycle operations.
func TestDeleteDuringLifecycleCommand(t *testing.T) {
	for _, verb := range []string{"stop", "start", "restart", "reboot", "pause", "resume"} {
		w := changespec.Named(verb)
		clustertest.InBubble(t, verb, func(t *testing.T) {
			t.Helper()
			l := clustertest.NewLab(t)
			aCluster(t, l)
			env := l.Env(t, l)
			nodes, err := cluster.Machines(t.Context(), env, "c")
			if err != nil {
				t.Fatal(err)
			}
			_, unlock, err := clusterlock.Acquire(t.Context(), env, w, "c", nodes)
			if err != nil {
				t.Fatal(err)
			}
			if err := deleteC(t, l, l); err != nil {
				t.Error(err)
			}
			l.CheckGone(t, "c")
			unlock()
			l.CheckGone(t, "c")
		})
	}
}

// Creating a cluster must protect the node image from pruning until the nodes exist.
func TestACreateHoldsTheCache(t *testing.T) {
	p := clustertest.Engine(t)
	env := clustertest.Env(t, p)
	var tried []error
	p.Fail = func(op, _ string) error {
		if op == "CreateNode" && len(tried) == 0 {
			_, err := cleanup.Prune(t.Context(), env, cleanup.PruneOptions{})
			tried = append(tried, err)
			return errors.New("enough")
		}
		return nil
	}
	if _, err := create.Run(t.Context(), env, wanted(t, "c", 1)); err == nil {
		t.Fatal("it was made")
	}
	if len(tried) != 1 || tried[0] == nil || !strings.Contains(tried[0].Error(), "the cache is in use") {
		t.Errorf("prune during a create: %v", tried)
	}
}

// TestVerbsDoNotSeeTheRegistry checks that the registry is not listed as a node, but is deleted
// with the cluster.
func TestVerbsDoNotSeeTheRegistry(t *testing.T) {
	p := clustertest.Connected(t, "etc/none")
	env := clustertest.Env(t, p)
	clustertest.AddRegistry(t, p)
	nodes, err := cluster.Nodes(t.Context(), env, "c")
	if err != nil || slices.ContainsFunc(nodes, func(n cluster.NodeInfo) bool { return n.Name == "c-registry" }) {
		t.Errorf("nodes %+v, %v", nodes, err)
	}
	infos, err := clusterstate.List(t.Context(), env)
	if err != nil || len(infos) != 1 || len(infos[0].Nodes) != 3 {
		t.Errorf("clusters %+v, %v", infos, err)
	}
	_, err = create.Run(t.Context(), env, wanted(t, "c", 1))
	if err == nil || !strings.Contains(err.Error(), `"c"`) {
		t.Errorf("a second cluster of that name: %v", err)
	}
	if existed, err := cleanup.Delete(t.Context(), env, "c", t.TempDir()+"/config"); !existed || err != nil {
		t.Errorf("delete: %v, %v", existed, err)
	}
	if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestStartAgainstStop stops or starts a cluster and, at each provider call, runs the opposite
// operation. All machines must end up in the same state.
func TestStartAgainstStop(t *testing.T) {
	for _, verbs := range [][2]lifecycle.Verb{{lifecycle.Start, lifecycle.Stop}, {lifecycle.Stop, lifecycle.Start}} {
		for call, met := 1, true; met; call++ {
			t.Run(fmt.Sprintf("%s and %s at call %d", verbs[0], verbs[1], call), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					met = lifePair(t, verbs[0], verbs[1], call)
				})
			})
		}
	}
}

// lifePair runs the first lifecycle operation, and runs the second when the first makes the
// provider call with the given number. It reports whether the first operation reached that call.
func lifePair(t *testing.T, one, other lifecycle.Verb, call int) (met bool) {
	t.Helper()
	l := clustertest.NewLab(t)
	if one == lifecycle.Start {
		aStoppedCluster(t, l)
	} else {
		aCluster(t, l)
	}
	live := func(verb lifecycle.Verb) error {
		_, err := lifecycle.Run(t.Context(), l.Env(t, l), lifecycle.Options{Verb: verb, Cluster: "c", Timeout: time.Minute})
		return err
	}
	var otherErr error
	l.AtCall(call, func() error {
		met = true
		otherErr = live(other)
		return nil
	})
	oneErr := live(one)
	l.Fake.Fail = nil
	nodes, err := l.Nodes(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(nodes, func(n provider.Node) bool { return n.State != nodes[0].State }) || len(nodes) != 3 {
		t.Errorf("%v and %v leave %+v", oneErr, otherErr, nodes)
	}
	if oneErr != nil && otherErr != nil {
		t.Errorf("both fail: %v, %v", oneErr, otherErr)
	}
	return met
}
