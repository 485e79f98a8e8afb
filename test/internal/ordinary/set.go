package ordinary

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
)

//go:embed testdata/server/main.go
var source string

// image is one of the images of testdata/server.
type image int

const (
	// rebuilt is the user's own image, which is loaded into the nodes.
	rebuilt image = iota
	// stable is a third party's image, which never changes. withVolume also has a VOLUME.
	stable
	withVolume
	// pulled is a ":latest" in the local registry.
	pulled
)

const (
	stableRef   = "kluster.test/workloads/stable:1"
	imageVolume = "/var/lib/db"
)

// Set is a selection of rows, with their images.
type Set struct {
	Rows []Row

	binary []byte
	// builds holds the name with which each image's newest build answers.
	builds map[image]string
	// latest is the reference of the pulled image, or "" if no row uses it.
	latest string
}

// New builds the images of rows. If one is pulled, it also pushes that image to the local registry.
func New(ctx context.Context, k *harness.Kluster, rows []Row) *Set {
	ginkgo.GinkgoHelper()
	binary, err := harness.Compile(ctx, ginkgo.GinkgoT().TempDir(), source)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	s := &Set{Rows: rows, binary: binary}
	s.builds = map[image]string{rebuilt: "first", stable: "stable", withVolume: "stable"}
	if slices.ContainsFunc(rows, Row.IsPulled) {
		s.latest = k.LocalRegistry(ctx).Address + "/" + harness.Name("workload") + ":latest"
		s.Push(ctx, "pushed")
	}
	return s
}

func (s *Set) ref(i image) string {
	return map[image]string{
		rebuilt:    "kluster.test/workloads/own:dev",
		stable:     stableRef,
		withVolume: "kluster.test/workloads/volume:1",
		pulled:     s.latest,
	}[i]
}

func (s *Set) image(i image) harness.Image {
	built := harness.Image{Ref: s.ref(i)}
	built.Files = map[string][]byte{harness.Entrypoint: s.binary, "build": []byte(s.builds[i])}
	if i == withVolume {
		built.Volumes = map[string]struct{}{imageVolume: {}}
	}
	return built
}

func (s *Set) archive(i image) string {
	ginkgo.GinkgoHelper()
	archive, err := s.image(i).Save(ginkgo.GinkgoT().TempDir())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return archive
}

// archives returns the images that must be loaded. The Jobs use the stable one.
func (s *Set) archives() []string {
	ginkgo.GinkgoHelper()
	images := []image{stable}
	for _, r := range s.Rows {
		if !r.IsPulled() {
			images = append(images, r.image)
		}
	}
	slices.Sort(images)
	return xslices.Map(slices.Compact(images), s.archive)
}

// Rebuild returns an archive with a new build of the user's own image. Want expects it from now on.
func (s *Set) Rebuild(build string) string {
	ginkgo.GinkgoHelper()
	s.builds[rebuilt] = build
	return s.archive(rebuilt)
}

// Push pushes a new build of the ":latest" image. Want expects it from now on.
func (s *Set) Push(ctx context.Context, build string) {
	ginkgo.GinkgoHelper()
	s.builds[pulled] = build
	gomega.Expect(s.image(pulled).Push(ctx)).To(gomega.Succeed(), "pushing %s", s.latest)
}

// Flags returns the flags with which "kluster create" or a pool prepares a cluster that has the rows.
func (s *Set) Flags() []string {
	ginkgo.GinkgoHelper()
	manifest := filepath.Join(ginkgo.GinkgoT().TempDir(), "workloads.yaml")
	gomega.Expect(os.WriteFile(manifest, []byte(s.manifest(s.Rows)), 0o600)).To(gomega.Succeed())
	flags := []string{"--manifest", manifest}
	for _, archive := range s.archives() {
		flags = append(flags, "--load", archive)
	}
	if s.latest != "" {
		flags = append(flags, "--registry")
	}
	return flags
}

// Install adds the rows to a running cluster, and waits until they answer. A pulled row needs a cluster
// that is connected to the local registry.
func (s *Set) Install(ctx context.Context, c *harness.Cluster) {
	ginkgo.GinkgoHelper()
	for _, archive := range s.archives() {
		c.Must(ctx, "load", "--cluster", c.Name, "--archive", archive)
	}
	s.apply(ctx, c, s.Rows)
}

// Reinstall deletes rows with their data, creates them again, and waits until all rows answer.
func (s *Set) Reinstall(ctx context.Context, c *harness.Cluster, rows []Row) {
	ginkgo.GinkgoHelper()
	kubectl(ctx, c, "delete", "all,pvc,configmaps", "--all-namespaces", "--selector", selectorOf(rows))
	s.apply(ctx, c, rows)
}

func (s *Set) apply(ctx context.Context, c *harness.Cluster, rows []Row) {
	ginkgo.GinkgoHelper()
	applied := c.RunIn(ctx, strings.NewReader(s.manifest(rows)), "kubectl", "--cluster", c.Name, "--", "apply", "-f", "-")
	gomega.Expect(applied.Code).To(gomega.BeZero(), "%s", applied)
	gomega.Eventually(ctx, runningJobs).WithArguments(c, rows).WithTimeout(harness.CreateTimeout).
		WithPolling(time.Second).Should(gomega.BeEmpty(), "the Jobs should complete")
	for _, r := range s.Rows {
		gomega.Eventually(ctx, r.Ask).WithArguments(c).WithTimeout(harness.PodTimeout).
			WithPolling(time.Second).Should(gomega.Equal(s.Want(r)), "the answer of %s", r.Name)
	}
}

// Want returns a row's answer on a new cluster.
func (s *Set) Want(r Row) string {
	switch {
	case r.kind == oneJob:
		return jobAnswer(true)
	case r.kind == cronJob:
		return cronAnswer(everyMinute, false, nil)
	case r.Data != NoData:
		return s.Unseeded(r) + "seed"
	}
	return "build=" + s.builds[r.image] + r.detail
}

// Unseeded returns the answer of a row that has lost its data.
func (s *Set) Unseeded(r Row) string { return "build=" + s.builds[r.image] + " rows=" }

// Wanted returns the result of Want for each row, by name.
func (s *Set) Wanted() map[string]string {
	answers := map[string]string{}
	for _, r := range s.Rows {
		answers[r.Name] = s.Want(r)
	}
	return answers
}

// Ask sends one request to all rows at once, so that none gains time. It returns the answers by name.
func (s *Set) Ask(ctx context.Context, c *harness.Cluster) map[string]string {
	answers := map[string]string{}
	for i, answer := range xslices.ParallelMap(s.Rows, func(r Row) string { return r.Ask(ctx, c) }) {
		answers[s.Rows[i].Name] = answer
	}
	return answers
}
