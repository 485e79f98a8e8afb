package reset_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// scratchPod's init container fails if it finds its own output.
const scratchPod = `apiVersion: v1
kind: Pod
metadata: {name: scratch, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1000}
  initContainers:
  - {name: init, image: BUSYBOX, command: [mkdir, /cloned/repository], volumeMounts: [{name: cloned, mountPath: /cloned}]}
  containers:
  - name: c
    image: BUSYBOX
    command: [sleep, "1000000"]
    volumeMounts: [{name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}, {name: large, mountPath: /large}]
  volumes:
  - {name: cloned, emptyDir: {}}
  - {name: disk, emptyDir: {}}
  - {name: memory, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
  - {name: large, emptyDir: {}}
`

var _ = It("gives a restarted pod its emptyDir volumes back, and names one that is too large", func(ctx SpecContext) {
	const inPod = "exec -i scratch -c c -- "
	s := lease(ctx)
	s.apply(ctx, scratchPod)
	s.kubectl(ctx, "wait --for condition=Ready --timeout 3m pod/scratch")
	Expect(s.tryKubectl(ctx, "seed\n", inPod+"tee /disk/rows /memory/rows").Code).To(BeZero())
	s.kubectl(ctx, inPod+"dd if=/dev/zero of=/large/rows bs=1M count=257")
	Expect(s.run(ctx, "checkpoint").Stderr).To(ContainSubstring(`emptyDir "large" of pod default/scratch was not saved`))
	s.want = s.objects(ctx)

	s.kubectl(ctx, "delete pod scratch")
	r := s.reset(ctx, "reset")

	Expect(r.Volumes).To(ContainElement(And(HaveField("Action", "restored-empty"), HaveField("Path", HaveSuffix("/large")))))
	Expect(s.kubectl(ctx, inPod+"cat /disk/rows /memory/rows")).To(Equal("seed\nseed\n"))
	Expect(s.kubectl(ctx, inPod+"df /memory")).To(MatchRegexp(`tmpfs +8192 `))
	s.kubectl(ctx, inPod+"touch /disk/rows /disk/new /memory/new")
	s.reset(ctx, "reset", "--restart-pods")
	Expect(s.kubectl(ctx, inPod+"find /disk /memory -type f")).To(Equal("/disk/rows\n/memory/rows\n"))
}, inTime)
