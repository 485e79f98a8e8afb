package pool_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// versioned is the source of an operator that replies with its version. With an argument, it exits.
const versioned = `package main

import ("fmt"; "net/http"; "os")

func main() {
	if len(os.Args) > 1 { return }
	panic(http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, %q) })))
}
`

const operatorManifest = `{apiVersion: v1, kind: Service, metadata: {name: operator}, spec: {selector: {app: operator}, ports: [{port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator}, spec: {replicas: 2, selector: {matchLabels: {app: operator}}, template: {
  metadata: {labels: {app: operator}},
  spec: {containers: [{name: c, image: %q, readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}}]}}}}
`

// rebuilt is an operator whose image in Docker is rebuilt under the same tag.
type rebuilt struct {
	image, manifest string
}

func newRebuilt(ctx context.Context, moreObjects string) rebuilt {
	GinkgoHelper()
	o := rebuilt{image: "kluster.test/" + harness.Name("operator") + ":dev", manifest: filepath.Join(GinkgoT().TempDir(), "operator.yaml")}
	manifest := fmt.Sprintf(operatorManifest, o.image) + strings.ReplaceAll(moreObjects, "IMAGE", o.image)
	Expect(os.WriteFile(o.manifest, []byte(manifest), 0o600)).To(Succeed())
	o.build(ctx, "one")
	DeferCleanup(docker.Must, "image", "rm", o.image)
	return o
}

var docker = &harness.Kluster{Bin: "docker"}

func (o rebuilt) build(ctx context.Context, version string) {
	GinkgoHelper()
	archive := must(harness.ProgramImage(ctx, GinkgoT().TempDir(), o.image, fmt.Sprintf(versioned, version)))
	docker.Run(ctx, "image", "rm", o.image) // the first build has no predecessor
	docker.Must(ctx, "load", "--input", archive)
}

func (o rebuilt) prepare() string {
	return fmt.Sprintf("prepare: {images: [%q], manifests: [%q]}", o.image, o.manifest)
}

// versionsIn asks each pod of the operator for its version, once.
func versionsIn(ctx context.Context, c *harness.Cluster) []string {
	GinkgoHelper()
	var versions []string
	for _, pod := range c.Pods(ctx, ns, "operator") {
		versions = append(versions, c.MustExec(ctx, pod.Spec.NodeName, "curl", "-sS", "--noproxy", "*", "-m", "10", pod.Status.PodIP))
	}
	return versions
}

const (
	barePod = "---\n{apiVersion: v1, kind: Pod, metadata: {name: bare, labels: {app: operator}}, spec: {containers: [{name: c, image: IMAGE, readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}}]}}"
	oneJob  = "---\n{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {ttlSecondsAfterFinished: TTL, template: {spec: {restartPolicy: Never, containers: [{name: c, image: IMAGE, args: [exit]}]}}}}"
)

var _ = Describe("A rebuilt image", func() {
	It("is loaded into the pool's cluster, and stays in it", func(ctx SpecContext) {
		k, operator := harness.New(), newRebuilt(ctx, barePod)
		p := newCommandPool(k, operator.prepare())
		c, _ := p.lease(ctx)
		identity := identityOf(ctx, c)
		dirty(ctx, c)
		p.release(ctx)

		operator.build(ctx, "two")
		for range 2 {
			c, _ = p.lease(ctx)
			Expect(identityOf(ctx, c)).To(Equal(identity))
			Expect(versionsIn(ctx, c)).To(Equal([]string{"two", "two", "two"}))
			Expect(k.Must(ctx, "diff", "--cluster", c.Name).Stdout).To(BeEmpty())
			dirty(ctx, c)
			p.release(ctx)
		}
	}, SpecTimeout(10*time.Minute))

	DescribeTable("replaces a pool's cluster if a Job ran the old image", func(ctx SpecContext, ttl string) {
		operator := newRebuilt(ctx, strings.Replace(oneJob, "TTL", ttl, 1))
		p := newCommandPool(harness.New(), operator.prepare())
		p.lease(ctx)
		p.release(ctx)
		operator.build(ctx, "two")
		_, r := p.lease(ctx)
		Expect(r.Stderr).To(MatchRegexp(`replacing cluster .* pod default/migrate-\w+ must run again`))
	},
		Entry("and is gone", SpecTimeout(10*time.Minute), "0"),
		Entry("and has a TTL", SpecTimeout(10*time.Minute), "3600"),
		Entry("and stays", SpecTimeout(10*time.Minute), "null"),
	)

	It("replaces the checkpoint of any cluster with reset --load", func(ctx SpecContext) {
		k, name, operator := harness.New(), harness.Name("load"), newRebuilt(ctx, "")
		DeferCleanup(k.Delete, name)
		c := k.Create(ctx, name, "--load", operator.image, "--manifest", operator.manifest)
		dirty(ctx, c)

		missing := k.Run(ctx, "reset", "--cluster", name, "--load", "kluster.test/missing:dev")
		Expect(missing.Code).To(Equal(2), missing.String())
		Expect(k.Must(ctx, "diff", "--cluster", name).Stdout).To(ContainSubstring("Namespace dirty"), "bad input changes nothing")

		operator.build(ctx, "two")
		var result struct{ Restarted []string }
		k.Must(ctx, "reset", "--cluster", name, "--load", operator.image, "-o", "json").Decode(&result)
		Expect(result.Restarted).To(HaveLen(2))
		Expect(versionsIn(ctx, c)).To(Equal([]string{"two", "two"}))
		Expect(k.Must(ctx, "diff", "--cluster", name).Stdout).To(BeEmpty())

		By("refusing to replace saved volume data")
		c.MustExec(ctx, "control-plane-1", "mkdir", "-p", "/var/local-path-provisioner/pvc-1_default_data")
		k.Must(ctx, "checkpoint", "--cluster", name)
		refused := k.Run(ctx, "reset", "--cluster", name, "--load", operator.image, "--volumes=false")
		Expect(refused.Code).To(Equal(2), refused.String())
		Expect(refused.Stderr).To(ContainSubstring("omit --volumes=false"))
		k.Must(ctx, "reset", "--cluster", name, "--load", operator.image)
		Expect(c.Exec(ctx, "control-plane-1", "ls", "/var/lib/kubelet/kluster-checkpoints/volumes").Lines()).To(HaveLen(1), "only the new checkpoint's copy")
	}, SpecTimeout(10*time.Minute))
})
