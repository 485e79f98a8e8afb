package clusters

import (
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

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/change"
	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// act is one thing that a process does with cluster "c".
type act struct {
	name string
	do   func(t *testing.T, l *clustertest.Lab, p provider.Provider) error
	// first makes what the act begins with.
	first func(t *testing.T, l *clustertest.Lab)
}

func createC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := labManager(t, l, p).Create(t.Context(), labCreate(t, l, "c"))
	return err
}

func deleteC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := labManager(t, l, p).Delete(t.Context(), "c", l.Config)
	return err
}

func startC(t *testing.T, l *clustertest.Lab, p provider.Provider) error {
	t.Helper()
	_, err := labManager(t, l, p).Life(t.Context(), change.LifeOptions{Verb: change.Start, Cluster: "c", Timeout: time.Minute})
	return err
}

// nothing there is before a create, and a cluster before a delete.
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
	if _, err := labManager(t, l, l).Life(t.Context(), change.LifeOptions{Verb: change.Stop, Cluster: "c"}); err != nil {
		t.Fatal(err)
	}
}

var acts = []act{
	{"create", createC, nothing},
	{"delete", deleteC, aCluster},
	{"start", startC, aStoppedCluster},
}

// TestPairsOfOneName has one process do something with a cluster and, at each of its
// calls of the engine, another do all of something else with the one of the same name.
// Whatever wins: there is a whole cluster or none.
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
				l.Fail = nil
				if !met { // the one has made all of its calls
					return
				}
				checkPair(t, l, one, other, oneErr, otherErr)
			})
		})
	}
}

// checkPair checks that a pair has left a whole cluster or none, and says so.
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
		l.CheckWhole(t, "c")
	} else {
		l.CheckGone(t, "c")
	}
	if one.name == "create" && other.name == "create" {
		lost := (*cluster.ExistsError)(nil)
		if (oneErr == nil) == (otherErr == nil) || !errors.As(errors.Join(oneErr, otherErr), &lost) || len(nodes) == 0 {
			t.Errorf("two creates: %v and %v, %d machines", oneErr, otherErr, len(nodes))
		}
	}
}

// TestCreateThatIsDeletedSaysSo: what fails then is of no interest, and there are no logs
// to read.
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
		_, err := labManager(t, l, l).Create(steps.OnStep(t.Context(), onStep), opt)
		if err == nil || !strings.HasPrefix(err.Error(), `cluster "c" was deleted while it was being created: `) {
			t.Errorf("err = %v", err)
		}
		if took := time.Since(began); took >= opt.Wait {
			t.Errorf("it noticed after %v", took)
		}
		l.CheckGone(t, "c")
	})
}

// TestStartOfAClusterThatIsDeleted: it is not waited for.
func TestStartOfAClusterThatIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		aStoppedCluster(t, l)
		m := labManager(t, l, l)
		m.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
			if err := deleteC(t, l, l); err != nil {
				t.Error(err)
			}
			return fake.NewClientset(), nil, nil // its nodes are never heard of
		}
		_, err := m.Life(t.Context(), change.LifeOptions{Verb: change.Start, Cluster: "c", Timeout: time.Hour})
		if err == nil || !strings.Contains(err.Error(), `cluster "c" was deleted meanwhile`) {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

// reading reads the kubeconfig again and again until stop, which gives how often: it must
// be one at all times, and hold the entry that nobody touches.
func reading(t *testing.T, l *clustertest.Lab) (stop func() int) {
	t.Helper()
	done := make(chan struct{})
	reads := make(chan int)
	go func() {
		n := 0
		defer func() { reads <- n }()
		for {
			c, err := clientcmd.LoadFromFile(l.Config)
			if err != nil || c.Contexts[clustertest.Somebodys] == nil {
				t.Errorf("read %d: %v, or somebody's entry is lost", n, err)
				return
			}
			n++
			select {
			case <-done:
				return
			default:
			}
		}
	}()
	return func() int { close(done); return <-reads }
}

// together calls f for each number below n, all at once.
func together(n int, f func(i int)) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { f(i) })
	}
	group.Wait()
}

// TestManyClustersShareOneKubeconfig makes 20 clusters at once, then 20 more while the
// first ones go, each by a kluster of its own.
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
		opt.Wait = time.Minute // beside so many, on a busy machine
		if _, err := labManager(t, l, l).Create(t.Context(), opt); err != nil {
			t.Error(err)
		}
	}
	check := func(set string) {
		want := []string{clustertest.Somebodys}
		for i := range many {
			want = append(want, naming.Kluster.Context(name(set, i)))
			l.CheckWhole(t, name(set, i))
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
		if _, err := labManager(t, l, l).Delete(t.Context(), name("a", i-many), l.Config); err != nil {
			t.Error(err)
		}
	})
	check("b")
	together(many, func(i int) {
		if _, err := labManager(t, l, l).Delete(t.Context(), name("b", i), l.Config); err != nil {
			t.Error(err)
		}
	})
	reads := stop()
	if got := l.Entries(t); !slices.Equal(got, []string{clustertest.Somebodys}) {
		t.Errorf("entries %v", got)
	}
	for _, set := range []string{"a", "b"} {
		for i := range many {
			l.CheckGone(t, name(set, i))
		}
	}
	t.Logf("the file was read %d times", reads)
}

// TestDeleteAgainstLife: a delete wins over whoever only stops or starts machines.
func TestDeleteAgainstLife(t *testing.T) {
	for verb, w := range cluster.LifeWorks {
		t.Run(verb, func(t *testing.T) {
			l := clustertest.NewLab(t)
			aCluster(t, l)
			m := labManager(t, l, l)
			nodes, err := m.Existing(t.Context(), "c")
			if err != nil {
				t.Fatal(err)
			}
			_, unlock, err := m.Lock(t.Context(), w, "c", nodes)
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

// A create needs its image from the look at it until it has nodes.
func TestACreateHoldsTheCache(t *testing.T) {
	p := clustertest.Engine(t)
	m := manager(t, p)
	var tried []error
	p.Fail = func(op, _ string) error {
		if op == "CreateNode" && len(tried) == 0 {
			_, err := m.Prune(t.Context(), clean.PruneOptions{})
			tried = append(tried, err)
			return errors.New("enough")
		}
		return nil
	}
	if _, err := m.Create(t.Context(), wanted(t, "c", 1)); err == nil {
		t.Fatal("it was made")
	}
	if len(tried) != 1 || tried[0] == nil || !strings.Contains(tried[0].Error(), "using the cache") {
		t.Errorf("prune during a create: %v", tried)
	}
}

// TestVerbsDoNotSeeTheRegistry: it is no machine of the cluster, but goes with it.
func TestVerbsDoNotSeeTheRegistry(t *testing.T) {
	p := clustertest.Connected(t, "etc/none")
	m := manager(t, p)
	clustertest.AddRegistry(t, p)
	nodes, err := m.Nodes(t.Context(), "c")
	if err != nil || slices.ContainsFunc(nodes, func(n cluster.NodeInfo) bool { return n.Name == "c-registry" }) {
		t.Errorf("nodes %+v, %v", nodes, err)
	}
	infos, err := m.List(t.Context())
	if err != nil || len(infos) != 1 || len(infos[0].Nodes) != 3 {
		t.Errorf("clusters %+v, %v", infos, err)
	}
	_, err = m.Create(t.Context(), wanted(t, "c", 1))
	if err == nil || !strings.Contains(err.Error(), `"c"`) {
		t.Errorf("a second cluster of that name: %v", err)
	}
	if existed, err := m.Delete(t.Context(), "c", t.TempDir()+"/config"); !existed || err != nil {
		t.Errorf("delete: %v, %v", existed, err)
	}
	if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestStartAgainstStop has one process stop or start a cluster and, at each of its calls of
// the engine, another do the opposite: the machines never are partly one and partly the other.
func TestStartAgainstStop(t *testing.T) {
	for _, verbs := range [][2]change.LifeVerb{{change.Start, change.Stop}, {change.Stop, change.Start}} {
		for call, met := 1, true; met; call++ {
			t.Run(fmt.Sprintf("%s and %s at call %d", verbs[0], verbs[1], call), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					met = lifePair(t, verbs[0], verbs[1], call)
				})
			})
		}
	}
}

// lifePair does one verb, and the other at a call of it; met says that there was such a call.
func lifePair(t *testing.T, one, other change.LifeVerb, call int) (met bool) {
	t.Helper()
	l := clustertest.NewLab(t)
	if one == change.Start {
		aStoppedCluster(t, l)
	} else {
		aCluster(t, l)
	}
	live := func(verb change.LifeVerb) error {
		_, err := labManager(t, l, l).Life(t.Context(), change.LifeOptions{Verb: verb, Cluster: "c", Timeout: time.Minute})
		return err
	}
	var otherErr error
	l.AtCall(call, func() error {
		met = true
		otherErr = live(other)
		return nil
	})
	oneErr := live(one)
	l.Fail = nil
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
