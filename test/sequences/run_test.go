package sequences_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
	"github.com/kluster-project/kluster/test/internal/sequence"
)

var app = harness.App{Databases: []string{"db"}, Replicas: 2}

func buildName(number int) string { return fmt.Sprintf("build%d", number) }

// runner runs steps on a real cluster.
type runner struct {
	*harness.Cluster
	dir string
	// rows are the workloads that run beside the application.
	rows *ordinary.Set
	// newest names the cluster that was created last.
	newest string
	// pushed is an image in the local registry, once a step has needed that.
	pushed string
	// history holds the command lines so far.
	history []string
}

// run creates a cluster and runs the steps.
func run(ctx SpecContext, steps []sequence.Step, rows []ordinary.Row) {
	r := &runner{Cluster: &harness.Cluster{Kluster: harness.SuiteKluster()}, dir: GinkgoT().TempDir()}
	DeferCleanup(func(ctx SpecContext) {
		AddReportEntry("Commands", strings.Join(r.history, "\n"), ReportEntryVisibilityFailureOrVerbose)
		r.Kluster.Delete(ctx, r.newest)
	})
	AddReportEntry("Workloads", strings.Join(ordinary.Names(rows), " "))
	r.rows = ordinary.New(ctx, r.Kluster, rows)
	r.deploy(ctx, steps[0].Want)
	for i, step := range steps {
		By(fmt.Sprintf("step %d: %s", i, step.Command))
		r.write(ctx, step.Entry)
		r.runCalls(ctx, step)
		r.connect() // a fork has another address, and a renewal other credentials
		r.check(ctx, step)
	}
	AddReportEntry("Pairs", strings.Join(sequence.Pairs(steps), " "))
}

func (r *runner) deploy(ctx SpecContext, want sequence.State) {
	r.must(ctx, "create", r.newName(), "--nodes", strconv.Itoa(len(want.Nodes)),
		"--runtime", want.Nodes[0].Runtime, "--kubernetes-version", want.Kubernetes)
	r.connect()
	// The model expects all PVCs on the last node.
	others := want.Nodes[:len(want.Nodes)-1]
	for _, n := range others {
		r.must(ctx, "kubectl", "--", "cordon", r.nodeName(n))
	}
	r.history = append(r.history, "# deploy test/internal/harness/testdata/app")
	app.Deploy(ctx, r.Cluster, buildName(0))
	r.history = append(r.history, fmt.Sprint("# install the workloads ", ordinary.Names(r.rows.Rows)))
	r.rows.Install(ctx, r.Cluster)
	for _, n := range others {
		r.must(ctx, "kubectl", "--", "uncordon", r.nodeName(n))
	}
	policy, err := os.ReadFile("testdata/policy.yaml")
	Expect(err).NotTo(HaveOccurred())
	applied := r.RunIn(ctx, bytes.NewReader(policy), "kubectl", "--", "apply", "-f", "-")
	Expect(applied.Code).To(BeZero(), "%s", applied)
}

func (r *runner) newName() string {
	name := harness.Name("seq")
	r.newest = name
	r.Env = []string{"KLUSTER_CLUSTER=" + name}
	return name
}

func (r *runner) connect() {
	c, err := harness.Connect(r.Kluster, r.newest)
	Expect(err).NotTo(HaveOccurred())
	r.Cluster = c
}

func (r *runner) nodeName(n sequence.Node) string { return r.Name + "-" + n.Name }

// write adds an entry to the database and to the API, so that each step has something new to keep or undo.
func (r *runner) write(ctx context.Context, entry string) {
	Expect(r.AskApp(ctx, "/add/"+entry)).To(MatchRegexp(`^build\d+ :\d+$`))
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: entry, Labels: map[string]string{entryLabel: ""}}}
	_, err := r.Client.CoreV1().ConfigMaps(metav1.NamespaceDefault).Create(ctx, object, metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
}

func (r *runner) runCalls(ctx SpecContext, step sequence.Step) {
	for _, call := range step.Calls {
		args := strings.Fields(call.Line)
		for i, arg := range args {
			args[i] = os.Expand(arg, func(name string) string { return r.variable(ctx, name, step.Want) })
		}
		if call.IsRefused {
			r.mustRefuse(ctx, args...)
			continue
		}
		r.must(ctx, args...)
		if call.Line == "stop" {
			r.checkPortsClosed(ctx, step.Want)
		}
	}
}

func (r *runner) mustRefuse(ctx context.Context, args ...string) {
	before := r.fingerprint(ctx)
	result := r.call(ctx, args...)
	Expect(result.Code).To(BeElementOf(2, 4), "want a refusal: %s", result)
	Expect(r.fingerprint(ctx)).To(ConsistOf(before), "the refused command has changed something")
}

func (r *runner) call(ctx context.Context, args ...string) harness.Result {
	r.history = append(r.history, "kluster "+strings.Join(args, " "))
	result := r.Run(ctx, args...)
	GinkgoWriter.Printf("$ kluster %s (%s)\n%s", strings.Join(args, " "), result.Took.Round(time.Second), result.Stderr)
	return result
}

// failureWarning matches a warning that something is down. The application is healthy, so it excuses nothing.
const failureWarning = `(?i)warning: .*(not ready|not become ready|are broken|not recovered|may fail|cannot |could not )`

// lostData matches the error of a reset that has restarted a pod whose data was not saved.
var lostData = regexp.MustCompile(`error: .*pod workloads/\S+ (lost files outside its volumes|has lost its data, which was not saved)`)

func (r *runner) must(ctx context.Context, args ...string) {
	result := r.call(ctx, args...)
	wantCode := 0
	if lostData.MatchString(result.Stderr) { // checkRows judges whether the step may lose it
		wantCode = 3
	}
	Expect(result.Code).To(Equal(wantCode), "%s", result)
	Expect(result.Stderr).NotTo(MatchRegexp(failureWarning))
}

// variable returns the value of a variable in a command line, and creates what it names.
func (r *runner) variable(ctx SpecContext, name string, want sequence.State) string {
	switch name {
	case "CLUSTER":
		return r.Name
	case "FORK":
		return r.newName()
	case "DIR":
		return r.dir
	case "IMAGE":
		return app.Build(ctx, buildName(want.Build))
	case "PORT":
		return strconv.Itoa(r.hostPorts(ctx)[0].HostPort)
	case "KUBELET":
		stock := r.MustExec(ctx, r.nodeName(want.Nodes[0]), "sh", "-c", `cat "$(command -v kubelet)"`)
		file := filepath.Join(r.dir, "kubelet")
		Expect(os.WriteFile(file, []byte(stock+"local"), 0o755)).To(Succeed())
		return file
	case "REGISTRY":
		local := r.LocalRegistry(ctx)
		if r.pushed == "" {
			r.pushed = local.Address + "/" + r.Name + ":1"
			harness.SpecEngine(ctx).PushProgram(ctx, r.pushed, "pulled")
		}
		return local.Name
	}
	Fail("unknown variable $" + name)
	return ""
}
