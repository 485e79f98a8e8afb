package e2erun

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
)

func nodeSuite(t *testing.T) plan.Suite {
	t.Helper()
	suite, err := plan.Load().Find("node")
	if err != nil {
		t.Fatal(err)
	}
	return suite
}

func TestAFilterReplacesTheNodeSuitesDefault(t *testing.T) {
	for name, test := range map[string]struct {
		flags      report.Filter
		hasDefault bool
	}{
		"no filter":    {report.Filter{}, true},
		"skip":         {report.Filter{Skip: []string{"Pods"}}, true},
		"focus":        {report.Filter{Focus: []string{"Restart"}}, false},
		"label filter": {report.Filter{Labels: "Serial"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := nodeSuite(t).Filter(test.flags)
			if err != nil || strings.Contains(got.Labels, "NodeConformance") != test.hasDefault {
				t.Errorf("got the labels %q and the error %v, want NodeConformance: %t", got.Labels, err, test.hasDefault)
			}
		})
	}
}

func TestNodeSuiteSchedule(t *testing.T) {
	var serial, long runner.Plan
	seconds := map[string]float64{}
	for i := range 20 {
		serial.Specs = append(serial.Specs, runner.Spec{Name: fmt.Sprint("serial ", i), Serial: true})
		long.Specs = append(long.Specs, runner.Spec{Name: fmt.Sprint("long ", i)})
		seconds[long.Specs[i].Name] = 2 * longSeconds
	}
	on := func(cpus int, p runner.Plan) schedule {
		return newSchedule(Options{}, nodeSuite(t), p, seconds, capacity{cpus: cpus}, 1)
	}

	if few, many := on(1, serial).bestClusters(2), on(8, serial).bestClusters(2); few >= many {
		t.Errorf("Serial specs without timings get %d nodes on 1 CPU and %d on 8, want more on 8", few, many)
	}
	if got := on(8, long).long; len(got) > 0 {
		t.Errorf("%q get a second invocation, which would start a second kubelet", got)
	}
}

func TestNodeSuiteRefusesWhatWouldHaveNoEffect(t *testing.T) {
	for name, test := range map[string]struct {
		opt      Options
		repoList string
		want     string
	}{
		"snapshot":         {opt: Options{KeepFailed: true}, want: "--keep-failed"},
		"other registries": {repoList: "list.yaml", want: "KUBE_TEST_REPO_LIST"},
		"two nodes":        {opt: Options{Target: toCreate("c")}, want: "single-node"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KUBE_TEST_REPO_LIST", test.repoList)
			runs, clusters := newRunner(t)
			test.opt.Suite = "node"

			_, err := runs.Plan(t.Context(), test.opt)

			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) || len(clusters.created) > 0 {
				t.Errorf("got %v after creating %q, want a usage error about %s", err, clusters.created, test.want)
			}
		})
	}
}
