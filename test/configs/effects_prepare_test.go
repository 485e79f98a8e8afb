package configs_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// chartTemplate records how its chart was installed. With "stuck", it has a pod that never becomes ready.
const chartTemplate = `apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ .Release.Name }}"}
data:
  version: "{{ .Chart.Version }}"
  values: "{{ .Values.file }}/{{ .Values.inline }}/{{ .Values.arg }}"
  sawStep: "{{ not (empty (lookup "v1" "ConfigMap" "default" "from-step")) }}"
{{- if .Values.stuck }}
---
apiVersion: v1
kind: Pod
metadata: {name: stuck}
spec: {schedulingGates: [{name: example.com/never}], containers: [{name: c, image: none}]}
{{- end }}
`

// slowPod is ready at once, and ends later. Only a wait for its phase can see it end.
const slowPod = `{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: kube-public, labels: {slow: %[1]s}},
  spec: {restartPolicy: Never, terminationGracePeriodSeconds: 0, containers: [{name: c, image: "kluster.test/slow:v1"}]}}
`

const slowProgram = "package main\n\nimport \"time\"\n\nfunc main() { time.Sleep(15 * time.Second); print(\"loaded\") }\n"

// serveCharts publishes two versions of the chart "probe" on loopback, and leaves the newer one in a directory.
func serveCharts(ctx SpecContext, f *fixtures) (url string) {
	GinkgoHelper()
	helm, repo := &harness.Kluster{Bin: harness.Helm(ctx)}, filepath.Join(f.dir, "repo")
	f.write("probe/templates/all.yaml", chartTemplate)
	for _, version := range []string{"1.0.0", "2.0.0"} {
		f.write("probe/Chart.yaml", "{apiVersion: v2, name: probe, version: "+version+"}")
		helm.Must(ctx, "package", filepath.Join(f.dir, "probe"), "--destination", repo)
	}
	helm.Must(ctx, "repo", "index", repo)
	server := httptest.NewServer(http.FileServer(http.Dir(repo)))
	DeferCleanup(server.Close)
	f.Env = []string{"HELM_CACHE_HOME=" + filepath.Join(f.dir, "helm")}
	return server.URL
}

var ofPrepare = trial{
	name: "fields of prepare",
	setUp: func(ctx SpecContext, f *fixtures) (string, []string) {
		archive, err := harness.ProgramImage(ctx, f.dir, "kluster.test/slow:v1", slowProgram)
		Expect(err).NotTo(HaveOccurred())
		f.write("values.yaml", "{file: a, inline: overridden}")
		f.write("step.yaml", configMap("from-step")+"---\n"+fmt.Sprintf(slowPod, "step"))
		f.write("last.yaml", fmt.Sprintf(slowPod, "last"))
		return fmt.Sprintf(`name: %s
prepare:
  images: [%s]
  steps:
  - manifest: step.yaml
  - wait: {resource: pod/step, namespace: kube-public, for: "jsonpath={.status.phase}=Succeeded"}
  - chart: {name: step, chart: ./probe}
  charts:
  - name: listed
    chart: probe
    repo: %s
    version: 1.0.0
    namespace: shop
    valuesFiles: [values.yaml]
    values: {inline: b, stuck: true}
    args: [--set, arg=c]
    wait: false
  manifests: [last.yaml]
  wait: [{resource: pods, namespace: kube-public, selector: slow=last, for: "jsonpath={.status.phase}=Succeeded"}]
`, f.name, archive, serveCharts(ctx, f)), []string{"--chart", "flagged=" + filepath.Join(f.dir, "probe")}
	},
	effects: func(*fixtures) []effect {
		const listed = "configmap/listed -n shop"
		return []effect{
			{
				"prepare.manifests prepare.wait.resource prepare.wait.for prepare.wait.namespace prepare.wait.selector",
				fieldIs("pod/last -n kube-public", "{.status.phase}", Equal("Succeeded")),
			},
			{"prepare.images", kubectlPrints("logs last -n kube-public", Equal("loaded"))},
			{"prepare.steps.manifest prepare.steps.chart", fieldIs("configmap/step", "{.data.sawStep}", Equal("true"))},
			{"prepare.steps.wait", check{run: func(ctx SpecContext, c *made) {
				get := func(object, path string) string {
					return c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "get", object, "-n", "kube-public", "-o", "jsonpath="+path).Stdout
				}
				fieldIs("configmap/step", "{.metadata.creationTimestamp}", Satisfy(func(created string) bool {
					return created >= get("pod/step", "{..state.terminated.finishedAt}")
				})).run(ctx, c)
			}}},
			{
				"prepare.charts.name prepare.charts.namespace prepare.charts.chart prepare.charts.repo prepare.charts.version",
				fieldIs(listed, "{.data.version}", Equal("1.0.0")),
			},
			{"prepare.charts.valuesFiles prepare.charts.values prepare.charts.args", fieldIs(listed, "{.data.values}", Equal("a/b/c"))},
			{"prepare.charts.wait", fieldIs("pod/stuck -n shop", "{.status.phase}", Equal("Pending"))},
			{"--chart", fieldIs("configmap/flagged", "{.data.version}", Equal("2.0.0"))},
		}
	},
}
