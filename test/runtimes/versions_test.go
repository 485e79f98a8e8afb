package runtimes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// shardServer serves a volume while it keeps 2,000 of its files open. It is not written in Go, which would
// raise its own limit.
const shardServer = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shards}
spec:
  selector: {matchLabels: {app: shards}}
  template:
    metadata: {labels: {app: shards}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: server
        image: %s
        command: [awk, 'BEGIN { for (i = 0; i < 2000; i++) printf "" >> ("/data/" i); system("httpd -f -p 8080 -h /data") }']
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
`

// runs checks the versions that the nodes report, and that the binaries on the PATH have.
func (m *made) runs(ctx SpecContext, containerd, runc string) {
	GinkgoHelper()
	m.eachNode(ctx, func(n corev1.Node) {
		Expect(n.Status.NodeInfo.ContainerRuntimeVersion).To(HavePrefix("containerd://" + containerd))
		Expect(m.MustExec(ctx, n.Name, "runc", "--version")).To(HavePrefix("runc version " + runc))
	})
}

// servesItsData waits for shardServer, and reads what the spec wrote to its volume.
func (m *made) servesItsData(ctx SpecContext) {
	GinkgoHelper()
	Expect(m.kubectl(ctx, "", "wait", "--for=condition=Ready", "--timeout=5m", "pod/shards-0").Code).To(BeZero())
	Expect(m.PodExec(ctx, m.ns, "shards-0", "wget", "-qO-", "http://127.0.0.1:8080/1999").Stdout).To(Equal("kept\n"))
}

var _ = Describe("Three nodes with containerd 1.7", Ordered, func() {
	const loaded = "kluster.test/loaded:1"
	var m *made
	var undo []string
	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--nodes", "3", "--runtime", "containerd@1.7")
		m.runs(ctx, "1.7.", "")
	}, createLimit)

	hasLoaded := func(ctx SpecContext) {
		GinkgoHelper()
		m.eachNode(ctx, func(n corev1.Node) { m.MustExec(ctx, n.Name, "crictl", "inspecti", loaded) })
	}

	It("pass the smoke suite", func(ctx SpecContext) {
		m.Must(ctx, "e2e", "run", "--cluster", m.Name, "--suite", "smoke", "--report-dir", GinkgoT().TempDir())
	}, createLimit)

	It("run a loaded image, and a server that opens 2,000 files", func(ctx SpecContext) {
		archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), loaded, `package main; func main() { println("loaded") }`)
		Expect(err).NotTo(HaveOccurred())
		m.Must(ctx, "load", "--cluster", m.Name, "--archive", archive)
		Expect(m.FinishPod(ctx, m.ns, harness.Pod("loaded", "", harness.Command(loaded, "/"+harness.Entrypoint)))).To(Equal("loaded\n"))
		m.DeletePod(ctx, m.ns, "loaded")

		Expect(m.kubectl(ctx, fmt.Sprintf(shardServer, m.busybox), "apply", "-f", "-").Code).To(BeZero())
		Expect(m.kubectl(ctx, "", "rollout", "status", "statefulset/shards").Code).To(BeZero())
		Expect(m.PodExec(ctx, m.ns, "shards-0", "sh", "-c", "echo kept > /data/1999").Code).To(BeZero())
		m.servesItsData(ctx)
		m.Must(ctx, "checkpoint", "save", "seeded", "--cluster", m.Name)
	}, swapLimit)

	It("name that server and its limit after a swap to 2.4", func(ctx SpecContext) {
		r := m.Run(ctx, way{to: "containerd@2.4"}.swap(m.Name, "--all", "--exit-code", "-o", "json")...)

		GinkgoWriter.Print(r.Stderr)
		Expect(r.Code).To(Equal(3), r.String())
		var nodes []runtimeswap.Swapped
		r.Decode(&nodes)
		Expect(nodes[0].Verdict.Broken).To(HaveExactElements(broken("shards", "soft limit of open files")))
		Expect(nodes[0].Verdict.Broken[0].Changes[0]).To(HaveSuffix("and is 1024"))
		m.runs(ctx, "2.4.", "")
		hasLoaded(ctx)
		undo = strings.Fields(nodes[0].Verdict.Undo[0])
	}, swapLimit)

	It("run it again after a swap back", func(ctx SpecContext) {
		m.Must(ctx, append(undo[1:], "--exit-code")...)
		m.runs(ctx, "1.7.", "")
		m.servesItsData(ctx)
		hasLoaded(ctx)
	}, swapLimit)

	It("reset to a checkpoint from before the swaps", func(ctx SpecContext) {
		Expect(m.PodExec(ctx, m.ns, "shards-0", "sh", "-c", "echo changed > /data/1999").Code).To(BeZero())
		m.Must(ctx, "reset", "seeded", "--cluster", m.Name)
		m.servesItsData(ctx)
		m.Must(ctx, "diff", "seeded", "--cluster", m.Name, "--exit-code")
	}, swapLimit)

	It("are restored from a snapshot", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "old.kluster")
		m.Must(ctx, "snapshot", "save", "old", "--to", file, "--cluster", m.Name)
		m.Must(ctx, "delete", m.Name)

		*m.Cluster = *m.Create(ctx, m.Name, "--from", file) // the cleanups must use the new clients too

		m.runs(ctx, "1.7.", "")
		m.servesItsData(ctx)
		hasLoaded(ctx)
	}, createLimit)
})

const mixedVersions = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
runtime: containerd@1.7
nodes:
- {role: control-plane}
- {role: worker, runtime: containerd@2.1, ociRuntime: runc@1.1}
`

var _ = Describe("Nodes with different versions", Ordered, func() {
	var m *made
	versionsOf := func(ctx SpecContext, node string) string {
		GinkgoHelper()
		return m.MustExec(ctx, m.Name+"-"+node, "sh", "-c", "echo $(ctr version | grep Version: | tail -n 1) $(runc --version | head -n 1)")
	}
	BeforeAll(func(ctx SpecContext) { m = create(ctx, mixedVersions) }, createLimit)

	It("run what each has chosen", func(ctx SpecContext) {
		Expect(versionsOf(ctx, "control-plane-1")).To(MatchRegexp(`v1\.7\..* runc version 1\.5\.`))
		Expect(versionsOf(ctx, "worker-1")).To(MatchRegexp(`v2\.1\..* runc version 1\.1\.`))
		m.Deploy(ctx, m.ns, m.script("idle", "sleep 3600"))
	}, swapLimit)

	It("return to their version if they restart during a swap", func(ctx SpecContext) {
		args := way{to: "containerd@1.7", oci: "runc@1.2.6"}.swap(m.Name, "--node", "worker-1")
		Expect(m.KilledAt("readiness").Run(ctx, args...).Code).NotTo(BeZero())
		Expect(versionsOf(ctx, "worker-1")).To(MatchRegexp(`v1\.7\..* runc version 1\.2\.6`))

		engine := harness.SpecEngine(ctx)
		Expect(engine.Restart(ctx, m.Name+"-worker-1")).To(Succeed())
		m.AwaitNodes(ctx, engine, harness.CreateTimeout)

		Expect(versionsOf(ctx, "worker-1")).To(MatchRegexp(`v2\.1\..* runc version 1\.1\.`))
		Expect(m.Must(ctx, "runtime", "list", "--cluster", m.Name).Stdout).To(MatchRegexp(`worker-1 +containerd@2\.1\.\d+ +runc@1\.1\.`))
	}, createLimit)

	It("roll back an interrupted swap", func(ctx SpecContext) {
		args := way{to: "containerd"}.swap(m.Name, "--node", "worker-1")
		r := m.InterruptedAt("readiness").Run(ctx, args...)
		Expect(r.Code).To(Equal(130), r.String())
		Expect(r.Stderr).To(ContainSubstring("the node was rolled back to containerd@2.1"))
		Expect(versionsOf(ctx, "worker-1")).To(MatchRegexp(`v2\.1\..* runc version 1\.1\.`))
		m.AwaitDeployment(ctx, m.ns, "idle")
	}, createLimit)

	It("give an added node the control plane's version", func(ctx SpecContext) {
		m.Must(ctx, "node", "add", "--cluster", m.Name)
		Expect(versionsOf(ctx, "worker-2")).To(MatchRegexp(`v1\.7\..* runc version 1\.5\.`))
	}, createLimit)
})

var _ = It("An older Docker Engine on containerd 1.7 has its limit on open files", func(ctx SpecContext) {
	m := create(ctx, "", "--runtime", "cri-dockerd+docker@27+containerd@1.7")
	Expect(m.Nodes(ctx)[0].Status.NodeInfo.ContainerRuntimeVersion).To(HavePrefix("docker://27."))

	limits := strings.Fields(m.FinishPod(ctx, m.ns, harness.Pod("limits", "", harness.Command(m.busybox, "sh", "-c", "ulimit -Sn; ulimit -Hn"))))

	Expect(limits[0]).To(Equal(limits[1]), "the soft limit is not the hard limit")
}, createLimit)

var _ = It("A matrix fails in the cells where a server cannot open 2,000 files", func(ctx SpecContext) {
	k, dir := harness.New(), GinkgoT().TempDir()
	manifest := filepath.Join(dir, "server.yaml")
	images, err := nodeimage.ConformanceImages("")
	Expect(err).NotTo(HaveOccurred())
	busybox, _ := xslices.Find(images, func(i nodeimage.ConformanceImage) bool { return nodeimage.ShortName(i.Ref) == "busybox" })
	Expect(os.WriteFile(manifest, fmt.Appendf(nil, shardServer, busybox.Ref), 0o644)).To(Succeed())
	config := harness.Config("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nprepare: {manifests: [" + manifest + "]}\n")
	test := k.Bin + " kubectl -- exec shards-0 -- wget -qO- http://127.0.0.1:8080/1999"

	r := k.Run(ctx, append([]string{
		"e2e", "matrix", "--over", "runtime=containerd@1.7,containerd,cri-o", "--command", test,
		"--name", harness.Name("matrix"), "--report-dir", filepath.Join(dir, "reports"),
		"--timeout", "2m", // a failing cell waits this long for its server
	}, config...)...)

	GinkgoWriter.Print(r.Stderr, r.Stdout)
	Expect(r.Code).To(Equal(3), r.String())
	for cell, fails := range map[string]bool{"containerd-1-7": false, "containerd": true, "cri-o": false} {
		junit, err := os.ReadFile(filepath.Join(dir, "reports", cell, "junit.xml"))
		Expect(err).NotTo(HaveOccurred())
		Expect(strings.Contains(string(junit), "<failure")).To(Equal(fails), "%s:\n%s", cell, junit)
	}
}, createLimit)
