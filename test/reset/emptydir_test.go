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

	Expect(s.run(ctx, "reset").Stderr).To(ContainSubstring(`pod default/scratch keeps running with its memory, because its emptyDir "large"`))

	s.kubectl(ctx, "delete pod scratch")
	lost := And(HaveField("Code", 3), HaveField("Stderr", ContainSubstring(`emptyDir "large" of pod default/scratch has lost its data`)))
	Expect(s.Run(ctx, "reset", "--cluster", s.Name)).To(lost)

	Expect(s.kubectl(ctx, inPod+"cat /disk/rows /memory/rows")).To(Equal("seed\nseed\n"))
	Expect(s.kubectl(ctx, inPod+"df /memory")).To(MatchRegexp(`tmpfs +8192 `))
	s.kubectl(ctx, inPod+"touch /disk/rows /disk/new /memory/new")
	Expect(s.Run(ctx, "reset", "--cluster", s.Name)).To(lost)
	Expect(s.kubectl(ctx, inPod+"find /disk /memory -type f")).To(Equal("/disk/rows\n/memory/rows\n"))
}, inTime)

// unpackingPod's init container keeps the times of the files that it copies, and adds one that is new each time.
const unpackingPod = `apiVersion: v1
kind: Pod
metadata: {name: unpacks, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  initContainers:
  - name: init
    image: BUSYBOX
    command: [sh, -ec, 'cp -a /etc/passwd /d; tar -c /etc/group | tar -x -C /d; echo $POD_IP $(cat /proc/sys/kernel/random/uuid) >/d/conf']
    env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
    volumeMounts: [{name: d, mountPath: /d}]
  containers: [{name: c, image: BUSYBOX, command: [sleep, "1000000"], volumeMounts: [{name: d, mountPath: /d}]}]
  volumes: [{name: d, emptyDir: {}}]
`

var _ = It("gives a pod a new emptyDir until a main container writes to it, and then says if it needs both", func(ctx SpecContext) {
	const inPod = "exec -i unpacks -c c -- "
	s := lease(ctx)
	s.apply(ctx, unpackingPod)
	s.kubectl(ctx, "wait --for condition=Ready --timeout 3m pod/unpacks")
	s.checkpoint(ctx)

	Expect(s.reset(ctx, "reset").Volumes).To(BeEmpty())
	conf := s.kubectl(ctx, inPod+"cat /d/conf")
	Expect(conf).To(HavePrefix(s.kubectl(ctx, "get pod unpacks -o jsonpath={.status.podIP}") + " "))

	s.kubectl(ctx, inPod+"cp -a /etc/group /d/rows")
	s.checkpoint(ctx)
	r := s.Run(ctx, "reset", "--cluster", s.Name)

	Expect(r).To(And(HaveField("Code", 3), HaveField("Stderr", ContainSubstring("also needs the new files of its init containers"))))
	Expect(s.kubectl(ctx, inPod+"cat /d/conf")).To(Equal(conf))
	s.kubectl(ctx, inPod+"test -f /d/rows")
}, inTime)
