package ecosystem_test

import (
	"context"
	"encoding/json"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// scraped maps each job of testdata/prometheus.yml to a series that every node must report.
var scraped = map[string]string{
	"apiserver":          "apiserver_request_total",
	"controller-manager": "workqueue_adds_total",
	"scheduler":          "scheduler_pending_pods",
	"etcd":               "etcd_server_has_leader",
	"kube-proxy":         "kubeproxy_sync_proxy_rules_duration_seconds_count",
	"kubelet":            "kubelet_running_pods",
	"cadvisor":           "container_memory_working_set_bytes",
}

func prometheusDeployment(ref string) *appsv1.Deployment {
	container := harness.Command(ref)
	container.Args = []string{"--config.file=/etc/prometheus.yml", "--storage.tsdb.path=/data"}
	container.VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
	d := harness.Deployment("prometheus", 1, container)
	d.Spec.Template.Spec.ServiceAccountName = "prometheus"
	d.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "data"}} // defaults to emptyDir
	return d
}

// instances returns the targets for which a PromQL query has results.
func (c cluster) instances(ctx context.Context, pod, query string) ([]string, error) {
	body, err := c.Client.CoreV1().Pods("default").ProxyGet("http", pod, "9090", "/api/v1/query",
		map[string]string{"query": "count by (instance) (" + query + ")"}).DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	var response struct {
		Data struct {
			Result []struct{ Metric struct{ Instance string } }
		}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	var names []string
	for _, r := range response.Data.Result {
		names = append(names, r.Metric.Instance)
	}
	return names, nil
}

var _ = Describe("Prometheus", func() {
	It("scrapes the control plane and the kubelets", limit, func(ctx SpecContext) {
		prometheus := binaryImage(prometheusModule.Build(ctx, "cmd/prometheus"))
		prometheus.files["/etc/prometheus.yml"] = testdata("prometheus.yml")
		ref := prometheus.build(ctx, "prometheus")
		c := createCluster(ctx, "--config", testdata("metrics-cluster.yaml"))
		c.load(ctx, ref)
		c.apply(ctx, read(prometheusModule.File(ctx, "documentation/examples/rbac-setup.yml")))
		c.Deploy(ctx, "default", prometheusDeployment(ref))
		pod := c.Pods(ctx, "default", "prometheus")[0].Name

		for job, series := range scraped {
			Eventually(ctx, c.instances).WithArguments(pod, series+`{job="`+job+`"}`).
				WithTimeout(harness.PodTimeout).Should(HaveLen(3), "nodes that report %s", series)
		}
		By("finding the memory usage of its own container")
		Eventually(ctx, c.instances).WithArguments(pod, `container_memory_working_set_bytes{container="c", pod="`+pod+`"} > 0`).
			WithTimeout(harness.PodTimeout).Should(HaveLen(1))
	})
})
