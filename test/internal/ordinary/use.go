package ordinary

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// This file has what a user does with a row. Nothing in it waits until Kubernetes has noticed.

// Ask returns what the row's user sees, or why there is no answer. It sends one request, and never retries.
func (r Row) Ask(ctx context.Context, c *harness.Cluster) string {
	var answer string
	var err error
	switch r.kind {
	case cronJob:
		answer, err = r.askCronJob(ctx, c)
	case oneJob:
		answer, err = r.askJob(ctx, c)
	default:
		answer, err = r.request(ctx, c, "/")
	}
	if err != nil {
		return "no answer: " + err.Error()
	}
	return answer
}

// request goes from a node to the row's ClusterIP.
func (r Row) request(ctx context.Context, c *harness.Cluster, urlPath string) (string, error) {
	service, err := c.Client.CoreV1().Services(r.Namespace()).Get(ctx, r.Name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	nodes, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return "", err
	}
	url := "http://" + service.Spec.ClusterIP + urlPath
	result := c.Exec(ctx, nodes.Items[0].Name, "curl", "-fsS", "--noproxy", "*", "--max-time", "20", url)
	if result.Code != 0 {
		return "", errors.New(strings.TrimSpace(result.Stderr))
	}
	return result.Stdout, nil
}

// askCronJob only reads: a Job of its own would be a change for the next reset to undo.
func (r Row) askCronJob(ctx context.Context, c *harness.Cluster) (string, error) {
	cron, err := c.Client.BatchV1().CronJobs(r.Namespace()).Get(ctx, r.Name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	jobs, err := r.jobs(ctx, c)
	if err != nil {
		return "", err
	}
	var failed []string
	for _, job := range jobs {
		if hasCondition(job, batchv1.JobFailed) {
			failed = append(failed, job.Name)
		}
	}
	return cronAnswer(cron.Spec.Schedule, *cron.Spec.Suspend, failed), nil
}

func cronAnswer(schedule string, isSuspended bool, failedJobs []string) string {
	return fmt.Sprintf("schedule=%q suspended=%t failed=%v", schedule, isSuspended, failedJobs)
}

func (r Row) askJob(ctx context.Context, c *harness.Cluster) (string, error) {
	job, err := c.Client.BatchV1().Jobs(r.Namespace()).Get(ctx, r.Name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	return jobAnswer(hasCondition(*job, batchv1.JobComplete)), nil
}

func jobAnswer(isComplete bool) string { return fmt.Sprint("complete=", isComplete) }

func (r Row) jobs(ctx context.Context, c *harness.Cluster) ([]batchv1.Job, error) {
	list, err := c.Client.BatchV1().Jobs(r.Namespace()).List(ctx, metav1.ListOptions{LabelSelector: "app=" + r.Name})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

func hasCondition(job batchv1.Job, kind batchv1.JobConditionType) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == kind && c.Status == corev1.ConditionTrue
	})
}

func runningJobs(ctx context.Context, c *harness.Cluster, rows []Row) ([]string, error) {
	var names []string
	for _, r := range rows {
		jobs, err := r.jobs(ctx, c)
		if err != nil {
			return nil, err
		}
		for _, job := range jobs {
			if !hasCondition(job, batchv1.JobComplete) {
				names = append(names, job.Name)
			}
		}
	}
	return names, nil
}

// Write adds to the data of a row that has some, which changes its answer.
func (r Row) Write(ctx context.Context, c *harness.Cluster) {
	ginkgo.GinkgoHelper()
	gomega.Expect(r.request(ctx, c, "/add")).To(gomega.BeEmpty(), "writing to %s", r.Name)
	gomega.Expect(r.Ask(ctx, c)).To(gomega.HaveSuffix(",row"), "the answer of %s after a write", r.Name)
}

// Seed replaces the data of a row that has some with its seed.
func (r Row) Seed(ctx context.Context, c *harness.Cluster) {
	ginkgo.GinkgoHelper()
	gomega.Expect(r.request(ctx, c, "/seed")).To(gomega.BeEmpty(), "seeding %s", r.Name)
}

// Cache changes a server's answer in its memory or its cache, where no reset can see it.
func (r Row) Cache(ctx context.Context, c *harness.Cluster) {
	ginkgo.GinkgoHelper()
	gomega.Expect(r.request(ctx, c, "/cache")).To(gomega.BeEmpty(), "filling the cache of %s", r.Name)
	gomega.Expect(r.Ask(ctx, c)).To(gomega.HaveSuffix(" cached"), "the answer of %s", r.Name)
}

// Crash makes a server exit with status 1.
func (r Row) Crash(ctx context.Context, c *harness.Cluster) {
	ginkgo.GinkgoHelper()
	_, err := r.request(ctx, c, "/crash")
	gomega.Expect(err).To(gomega.MatchError(gomega.MatchRegexp("Empty reply|reset by peer")), "crashing %s", r.Name)
}

// Scale sets the replicas of a row that is a Deployment or StatefulSet.
func (r Row) Scale(ctx context.Context, c *harness.Cluster, replicas int) {
	ginkgo.GinkgoHelper()
	resource := map[kind]string{deployment: "deployment", statefulSet: "statefulset"}[r.kind]
	kubectl(ctx, c, "--namespace", r.Namespace(), "scale", resource, r.Name, fmt.Sprint("--replicas=", replicas))
}

// IsScalable reports whether Scale works for the row.
func (r Row) IsScalable() bool { return r.IsServer() && r.kind != agent }

// Pods returns the row's pods, without those of the Job that sets it up.
func (r Row) Pods(ctx context.Context, c *harness.Cluster) []corev1.Pod {
	ginkgo.GinkgoHelper()
	return c.Pods(ctx, r.Namespace(), r.Name)
}

// DeletePods deletes the pods of rows, and waits until they are gone.
func DeletePods(ctx context.Context, c *harness.Cluster, rows []Row) {
	ginkgo.GinkgoHelper()
	kubectl(ctx, c, "delete", "pods", "--all-namespaces", "--selector", selectorOf(rows))
}

func selectorOf(rows []Row) string { return "app in (" + strings.Join(Names(rows), ",") + ")" }

func kubectl(ctx context.Context, c *harness.Cluster, args ...string) {
	ginkgo.GinkgoHelper()
	c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...)
}
