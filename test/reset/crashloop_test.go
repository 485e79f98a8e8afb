package reset_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// licensed exits at its start once its node has the file /tmp/license/expired, which no reset removes.
const licensed = `apiVersion: v1
kind: Pod
metadata: {name: licensed, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: server
    image: BUSYBOX
    command:
    - sh
    - -c
    - echo starting; if [ -e /license/expired ]; then echo the license has expired; exit 1; fi; exec httpd -f
    readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}
    volumeMounts: [{name: license, mountPath: /license}]
  volumes: [{name: license, hostPath: {path: /tmp/license, type: DirectoryOrCreate}}]
`

var _ = It("ends a reset that waits for a crash loop, and gives the cause", func(ctx SpecContext) {
	s := lease(ctx)
	s.apply(ctx, licensed)
	s.kubectl(ctx, "wait --for condition=Ready --timeout 3m pod/licensed")
	s.run(ctx, "checkpoint")
	node := s.kubectl(ctx, "get pod licensed -o jsonpath={.spec.nodeName}")
	DeferCleanup(s.MustExec, node, "rm", "-rf", "/tmp/license")
	s.MustExec(ctx, node, "touch", "/tmp/license/expired")
	s.kubectl(ctx, "delete pod licensed")

	// The spec would time out long before the reset does.
	r := s.Run(ctx, "reset", "--cluster", s.Name, "--timeout", "24h")

	Expect(r.Code).To(Equal(1), r.String())
	Expect(r.Stderr).To(ContainSubstring("container server of pod default/licensed keeps crashing"))
	Expect(r.Stderr).To(ContainSubstring("the license has expired"))
}, inTime)
