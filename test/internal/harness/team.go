package harness

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Team is a group of CI runners that share a pool. Each has its own cache and host name. Each job has
// its own PID namespace, so all its processes die when it ends.
type Team struct {
	*Kluster
	// Args select the pool.
	Args []string

	inUse        sync.Map
	done, killed atomic.Int32
}

// Work runs jobs on four runners until they have finished the given number of leases. It kills further
// jobs at random points. It fails if a job gets a cluster that is in use or dirty.
func (t *Team) Work(ctx context.Context, leases, kills int) {
	ginkgo.GinkgoHelper()
	const runners = 4
	random := Random("team")
	plan := make([]fate, leases+kills)
	for i := range kills {
		plan[i] = fate{killAfter: time.Duration(1 + random.Int64N(int64(4*time.Second))), fromLease: i%2 == 1}
	}
	random.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	jobs := make(chan fate, len(plan))
	for _, job := range plan {
		jobs <- job
	}
	close(jobs)

	var running sync.WaitGroup
	for i := range runners {
		host, cache := fmt.Sprint("runner-", i), ginkgo.GinkgoT().TempDir()
		running.Go(func() {
			defer ginkgo.GinkgoRecover()
			for f := range jobs {
				t.runJob(ctx, host, cache, f)
			}
		})
	}
	running.Wait()
	gomega.Expect(t.done.Load()).To(gomega.BeEquivalentTo(leases))
	ginkgo.AddReportEntry("jobs", fmt.Sprintf("%d finished, %d killed, %d of them with a lease", leases, kills, t.killed.Load()))
}

// fate says when a job is killed: never, or some time after its start or its lease.
type fate struct {
	killAfter time.Duration
	fromLease bool
}

// job is a running "kluster pool run", whose command prints its cluster and waits for a line.
type job struct {
	cmd    *exec.Cmd
	in     io.Writer
	out    *bufio.Reader
	stderr strings.Builder
}

func (t *Team) startJob(ctx context.Context, host, cache string) *job {
	j := &job{cmd: exec.CommandContext(ctx, "unshare", slices.Concat(
		[]string{"--map-root-user", "--pid", "--uts", "--mount-proc", "--kill-child", "sh", "-c", `hostname "$0" && "$@"`, host, t.Bin, "pool", "run"},
		t.Args, []string{"--", "sh", "-c", `echo "$KLUSTER_CLUSTER $KUBECONFIG"; read -r line`})...)}
	j.cmd.Env = slices.Concat(os.Environ(), t.Env, []string{"KUBECONFIG=" + t.Kubeconfig, "KLUSTER_CACHE=" + cache})
	j.cmd.Stderr = &j.stderr
	in, err := j.cmd.StdinPipe()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	out, err := j.cmd.StdoutPipe()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	j.in, j.out = in, bufio.NewReader(out)
	gomega.Expect(j.cmd.Start()).To(gomega.Succeed())
	return j
}

func (t *Team) runJob(ctx context.Context, host, cache string, f fate) {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	killed := f.killAfter > 0
	if killed && !f.fromLease {
		defer time.AfterFunc(f.killAfter, kill).Stop()
	}
	began, j := time.Now(), t.startJob(ctx, host, cache)
	var name, kubeconfig string
	_, err := fmt.Fscanln(j.out, &name, &kubeconfig)
	waited := time.Since(began)
	if err == nil {
		err = t.use(ctx, name, kubeconfig, f, kill)
	}
	if !killed {
		_, _ = fmt.Fprintln(j.in) // Wait reports a job that has failed
	}
	exit := j.cmd.Wait()
	ginkgo.GinkgoWriter.Printf("%s got %q after %.1f s, %+v\n%s", host, name, waited.Seconds(), f, &j.stderr)
	gomega.Expect(j.stderr.String()).NotTo(gomega.ContainSubstring("replacing cluster"))
	if !killed {
		gomega.Expect(errors.Join(exit, err)).NotTo(gomega.HaveOccurred(), j.stderr.String())
		t.done.Add(1)
	}
}

// use is a job's test. It returns when the job may release the cluster, or has been killed.
func (t *Team) use(ctx context.Context, name, kubeconfig string, f fate, kill func()) error {
	_, taken := t.inUse.LoadOrStore(name, true)
	gomega.Expect(taken).To(gomega.BeFalse(), "%s is held twice", name)
	defer t.inUse.Delete(name)
	err := leaveMarker(ctx, kubeconfig)
	if f.killAfter > 0 {
		wait.For(ctx, f.killAfter)
		kill()
		t.killed.Add(1)
	}
	return err
}

// leaveMarker fails if the marker of another job exists.
func leaveMarker(ctx context.Context, kubeconfig string) error {
	config, err := RESTConfig(kubeconfig, "")
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	_, err = client.CoreV1().ConfigMaps(metav1.NamespaceDefault).Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "marker"}}, metav1.CreateOptions{})
	gomega.Expect(apierrors.IsAlreadyExists(err)).To(gomega.BeFalse(), "the cluster is dirty")
	return err
}
