package reset_test

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const database = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: base}, spec: {selector: {matchLabels: {app: db}},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: %s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}],
  template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 1,
    containers: [{name: c, image: BUSYBOX, command: [sleep, "1000000"], volumeMounts: [{name: data, mountPath: /data}]}]}}}}`

// withDatabase creates a cluster whose checkpoint has a StatefulSet with the file /data/saved.
func withDatabase(ctx context.Context, class string, args ...string) *subject {
	GinkgoHelper()
	s := create(ctx, args...)
	s.apply(ctx, namespace("base")+"\n---\n"+fmt.Sprintf(database, class))
	s.kubectl(ctx, "-n base rollout status statefulset/db --timeout 5m")
	s.kubectl(ctx, "-n base exec db-0 -- touch /data/saved")
	s.prepare(ctx)
	return s
}

func (s *subject) expectSavedData(ctx context.Context) {
	GinkgoHelper()
	Expect(s.kubectl(ctx, "-n base exec db-0 -- find /data -type f")).To(Equal("/data/saved\n"))
}

var mayBuild = NodeTimeout(time.Hour)

var _ = DescribeTable("All paths work", func(ctx SpecContext, args ...string) {
	s := withDatabase(ctx, "standard", args...)
	server := s.containers(ctx)["kube-apiserver-"+s.firstNode()]
	s.kubectl(ctx, "-n base exec db-0 -- mv /data/saved /data/moved")
	s.apply(ctx, fmt.Sprintf(sleepers, 2))
	s.kubectl(ctx, "rollout status deployment/sleeper --timeout 3m")
	Expect(s.reset(ctx, "reset").Hard).To(BeFalse())
	s.expectSavedData(ctx)
	Expect(s.containers(ctx)).To(HaveKeyWithValue("kube-apiserver-"+s.firstNode(), server))
	s.works(ctx)

	Expect(s.try(ctx, editedKubelet)).To(BeTrue())
	s.reset(ctx, "reset")
	s.works(ctx)

	s.kubectl(ctx, "delete namespace base --wait=false")
	s.kubectl(ctx, "-n base wait --for delete pvc/data-db-0 --timeout 3m")
	Expect(s.reset(ctx, "reset").Hard).To(BeTrue())
	s.expectSavedData(ctx)
	s.works(ctx)
},
	Entry("on a hardened cluster with a worker", mayBuild, "--hardened", "--workers", "1"),
	Entry("on CRI-O", mayBuild, "--runtime", "cri-o"),
	Entry("on cri-dockerd", mayBuild, "--runtime", "cri-dockerd"),
)

var _ = It("resets a CSI driver together with a pod that uses it", func(ctx SpecContext) {
	s := withDatabase(ctx, "csi-local", "--addon", "csi-local")
	s.kubectl(ctx, "-n base exec db-0 -- mv /data/saved /data/moved")
	s.kubectl(ctx, "-n csi-local delete pods --all --wait=false")
	s.reset(ctx, "reset")
	s.expectSavedData(ctx)
}, mayBuild)

var _ = It("refuses a checkpoint of a node that was replaced", func(ctx SpecContext) {
	s := create(ctx, "--workers", "1")
	s.run(ctx, "node", "remove", "worker-1")
	s.run(ctx, "node", "add")
	Expect(s.Run(ctx, "reset", "--cluster", s.Name)).To(And(HaveField("Code", 4), HaveField("Stderr", ContainSubstring("cannot undo"))))
}, inTime)

var _ = It("does not start a stopped node if it refuses the reset", func(ctx SpecContext) {
	s := create(ctx, "--workers", "1")
	s.want = s.objects(ctx)
	s.run(ctx, "node", "stop", "control-plane-1", "--force")
	Expect(s.Run(ctx, "reset", "typo", "--cluster", s.Name)).To(And(HaveField("Code", 2), HaveField("Stderr", ContainSubstring("created"))))
	Expect(s.run(ctx, "get", "nodes").Stdout).To(MatchRegexp(`(?i)control-plane-1\s.*stopped`))
	s.reset(ctx, "reset")
}, inTime)

var _ = It("installs MetalLB again after a reset that was killed", func(ctx SpecContext) {
	s := create(ctx)
	s.want = s.objects(ctx)
	service := harness.Service("web", "web", corev1.ServiceTypeLoadBalancer)
	s.Expose(ctx, "default", service)
	Expect(s.KilledAt("control plane").Run(ctx, "reset", "--hard", "--cluster", s.Name).Code).To(Equal(-1))
	s.reset(ctx, "reset")
	s.Expose(ctx, "default", service)
	Expect(s.reset(ctx, "reset").Path).To(Equal("restart"))
	s.Expose(ctx, "default", service)
}, mayBuild)

var _ = It("gives a node of an older release a matching agent, once", func(ctx SpecContext) {
	const downgrade = `cd /usr/local/bin && mkdir real && mv kluster-node real/
		printf '#!/bin/sh\n[ "$1" != call ] || exit 2\nexec /usr/local/bin/real/kluster-node "$@"' >kluster-node
		chmod +x kluster-node`
	s := create(ctx)
	s.want = s.objects(ctx)
	s.MustExec(ctx, s.firstNode(), "sh", "-ec", downgrade)
	s.apply(ctx, stuck)
	Expect(s.run(ctx, "reset").Stderr).To(ContainSubstring("Updating the agent"))
	Expect(s.differences(ctx)).To(BeEmpty())
	Expect(s.run(ctx, "reset").Stderr).NotTo(ContainSubstring("Updating the agent"))
}, mayBuild)
