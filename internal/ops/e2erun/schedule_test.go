package e2erun

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// suiteLike returns a plan that resembles the conformance suite: 400 specs of 12 seconds, 20 long ones
// of up to 500 seconds, and the given number of Serial ones of 40 seconds.
func suiteLike(serial int) (runner.Plan, map[string]float64) {
	var p runner.Plan
	seconds := map[string]float64{}
	add := func(spec runner.Spec, took float64) {
		p.Specs = append(p.Specs, spec)
		seconds[spec.Name] = took
	}
	for i := range 400 {
		add(runner.Spec{Name: fmt.Sprint("short ", i)}, 12)
	}
	for i := range 20 {
		add(runner.Spec{Name: fmt.Sprint("long ", i)}, float64(500-20*i))
	}
	for i := range serial {
		add(runner.Spec{Name: fmt.Sprint("serial ", i), Serial: true}, 40)
	}
	return p, seconds
}

func TestSchedule(t *testing.T) {
	twoCPUs := capacity{cpus: 2, memory: 16 << 30}
	for _, test := range []struct {
		name      string
		opt       Options
		machine   capacity
		serial    int
		clusters  int // 0 for the best number
		extraSize int // beyond one control plane and two workers
		extraCost float64
		wantProcs []int
		wantLong  int
	}{
		{name: "Serial specs get clusters of their own", machine: twoCPUs, serial: 30, wantProcs: []int{6, 0, 0}, wantLong: 20},
		{
			name: "two CPUs hold one cluster of three control planes", machine: twoCPUs, serial: 30,
			extraSize: 2, extraCost: 0.5, wantProcs: []int{4}, wantLong: 16,
		},
		{
			name: "four CPUs hold two of them", machine: capacity{cpus: 4, memory: 16 << 30}, serial: 30,
			extraSize: 2, extraCost: 0.5, wantProcs: []int{8, 0}, wantLong: 20,
		},
		{name: "costly pods leave room for fewer clusters", machine: twoCPUs, serial: 30, extraCost: 0.5, wantProcs: []int{4, 0}, wantLong: 16},
		{name: "costly pods get fewer processes", machine: twoCPUs, extraCost: 1, wantProcs: []int{3}, wantLong: 12},
		{name: "without Serial specs, one cluster", machine: twoCPUs, wantProcs: []int{6}, wantLong: 20},
		{name: "one Serial spec is not worth a cluster", machine: twoCPUs, serial: 1, wantProcs: []int{6}, wantLong: 20},
		{name: "a large host", machine: capacity{cpus: 32, memory: 64 << 30}, serial: 30, wantProcs: []int{25, 0, 0, 0}, wantLong: 20},
		{name: "little memory", machine: capacity{cpus: 2, memory: 4 << 30}, serial: 30, wantProcs: []int{4}, wantLong: 4},
		{name: "a desktop VM", machine: capacity{cpus: 10, memory: 8 << 30}, serial: 30, wantProcs: []int{8, 0}, wantLong: 8},
		{name: "given clusters share the parallel specs", machine: twoCPUs, clusters: 2, wantProcs: []int{3, 3}, wantLong: 20},
		{name: "--procs is exact", opt: Options{Procs: 5}, machine: twoCPUs, serial: 30, clusters: 2, wantProcs: []int{5, 5}},
	} {
		t.Run(test.name, func(t *testing.T) {
			specs, seconds := suiteLike(test.serial)
			s := newSchedule(test.opt, plan.Suite{}, specs, seconds, test.machine, 1+test.extraCost)
			clusters := test.clusters
			if clusters == 0 {
				clusters = s.bestClusters(4 + test.extraSize)
			}
			if got := s.procs(clusters); !slices.Equal(got, test.wantProcs) {
				t.Errorf("got processes %v, want %v", got, test.wantProcs)
			}
			if len(s.long) != test.wantLong || test.wantLong > 0 && s.long[0] != "long 0" {
				t.Errorf("got long specs %q, want the %d longest", s.long, test.wantLong)
			}
		})
	}
}

func TestTheEstimateFollowsTheClusters(t *testing.T) {
	specs, seconds := suiteLike(30)
	s := newSchedule(Options{}, plan.Suite{}, specs, seconds, capacity{cpus: 2}, 1)
	for clusters, want := range map[int]time.Duration{1: 2004 * time.Second, 2: 1004 * time.Second, 3: 804 * time.Second} {
		if got := s.duration(clusters); got != want {
			t.Errorf("%d clusters: got %s, want %s", clusters, got, want)
		}
	}
}

// chosenClusters returns the clusters of a conformance run after a change to its options.
func chosenClusters(t *testing.T, change func(*Options)) []string {
	t.Helper()
	runs, _ := newRunner(t)
	opt := Options{Target: toCreate("c")}
	opt.Another = func(name string) (*clusterconfig.Cluster, error) { return toCreate(name).Create[0], nil }
	change(&opt)
	x := runs.newRun(opt)
	specs, seconds := suiteLike(30)
	x.schedule = newSchedule(opt, x.suite, specs, seconds, capacity{cpus: 2}, 1)
	if err := x.chooseClusters(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, cfg := range x.opt.Create {
		names = append(names, cfg.Name)
	}
	return names
}

func TestClustersAreAddedForSerialSpecs(t *testing.T) {
	got := chosenClusters(t, func(o *Options) {
		o.Create[0].Nodes[0].Ports = []clusterconfig.PortMapping{{ContainerPort: 80}}
		o.Create[0].Nodes[0].Mounts = []clusterconfig.Mount{{ReadOnly: true}}
	})
	if diff := cmp.Diff([]string{"c", "c-serial-1", "c-serial-2"}, got); diff != "" {
		t.Errorf("clusters (-want +got):\n%s", diff)
	}
}

func TestOneClusterWhereTheFlagsNeedIt(t *testing.T) {
	fixed := []clusterconfig.PortMapping{{HostPort: 8080}}
	for name, change := range map[string]func(*Options){
		"--clusters 1":           func(o *Options) { o.Another = nil },
		"--procs":                func(o *Options) { o.Procs = 4 },
		"certification":          func(o *Options) { o.Certification = &Certification{} },
		"test arguments":         func(o *Options) { o.Args = []string{"--report-dir=/out"} },
		"an API server port":     func(o *Options) { o.Create[0].Networking.APIServerPort = 6443 },
		"a load balancer's port": func(o *Options) { o.Create[0].Networking.LoadBalancerPorts = fixed },
		"a node's port":          func(o *Options) { o.Create[0].Nodes[1].Ports = fixed },
		"a writable mount":       func(o *Options) { o.Create[0].Nodes[1].Mounts = []clusterconfig.Mount{{}} },
		"a device":               func(o *Options) { o.Create[0].Nodes[1].Devices = []string{"/dev/kvm"} },
		"a node subnet": func(o *Options) {
			o.Create[0].Networking.NodeSubnets = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := chosenClusters(t, change); !slices.Equal(got, []string{"c"}) {
				t.Errorf("got clusters %q, want only c", got)
			}
		})
	}
}

func TestAResumedRunHasTheClustersThatItBeganWith(t *testing.T) {
	runs, _ := newRunner(t)
	opt := Options{Target: toCreate("c")}
	opt.Another = func(name string) (*clusterconfig.Cluster, error) { return toCreate(name).Create[0], nil }
	x := runs.newRun(opt)
	var err error
	x.record, err = recordOf(Options{Target: toCreate("c", "c-serial-1")}, "", map[*clusterconfig.Cluster]string{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	steps := []step{{"", (*run).recallClusters}, {"", (*run).checkSameRun}, {"", (*run).chooseClusters}}
	if err := x.do(t.Context(), steps); err != nil || len(x.opt.Create) != 2 {
		t.Errorf("got %d clusters and error %v, want 2", len(x.opt.Create), err)
	}
}

func TestHeavySpecsFollowTheParallelOnes(t *testing.T) {
	const heavy = "[sig-api-machinery] Garbage collector should orphan pods created by rc if delete options say so"
	specs, seconds := suiteLike(30)
	specs.Specs = append(specs.Specs, runner.Spec{Name: heavy, Serial: true})
	s := newSchedule(Options{}, plan.Suite{Program: plan.Stock}, specs, seconds, capacity{cpus: 2}, 1)
	if first := s.split(specs, 3)[0]; !slices.Contains(first.Names(), heavy) {
		t.Error("the heavy spec runs on a cluster for Serial specs, want the first cluster")
	}
}

func TestPodCost(t *testing.T) {
	for _, test := range []struct {
		name, runtime string
		controlPlanes int
		want          float64
	}{
		{"containerd", "containerd", 1, 1},
		{"three control planes", "containerd", 3, 1.5},
		{"three control planes and Docker Engine", "cri-dockerd", 3, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			node := clusterconfig.Node{Role: nodespec.RoleControlPlane, Runtime: test.runtime}
			cfg := &clusterconfig.Cluster{Nodes: slices.Repeat([]clusterconfig.Node{node}, test.controlPlanes)}
			if got := podCostOf(Options{Target: Target{Create: []*clusterconfig.Cluster{cfg}}}, nil); got != test.want {
				t.Errorf("got %g, want %g", got, test.want)
			}
		})
	}
}
