// Package snapshots_test saves snapshots of clusters with workloads, and restores and forks them.
package snapshots_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestSnapshots(t *testing.T) { harness.RunSuite(t, "kluster: snapshot and restore") }

func init() { harness.GatherOnFailure() }

var inTime = NodeTimeout(harness.CreateTimeout)

// saved is the output of "kluster snapshot save -o json".
type saved struct {
	Name                        string
	Revision, Bytes, AddedBytes int64
	Images                      []struct{ Tags []string }
}

// save saves a snapshot. If it is stored in the container engine, it is deleted after the spec.
func save(ctx context.Context, c *harness.Cluster, args ...string) (s saved) {
	GinkgoHelper()
	r := c.Must(ctx, append([]string{"snapshot", "save", "it-" + rand.Text(), "--cluster", c.Name, "-o", "json"}, args...)...)
	r.Decode(&s)
	AddReportEntry("kluster snapshot save "+strings.Join(args, " "), fmt.Sprintf("%.1fs, %d bytes, %d of them new", r.Took.Seconds(), s.Bytes, s.AddedBytes))
	if !slices.Contains(args, "--to") {
		DeferCleanup(func(ctx context.Context) { c.Must(ctx, "snapshot", "delete", s.Name) })
	}
	return s
}

// create creates a cluster that is deleted after the spec or Ordered container.
func create(ctx context.Context, k *harness.Kluster, args ...string) *harness.Cluster {
	GinkgoHelper()
	name := harness.Name("snap")
	DeferCleanup(k.Delete, name)
	return k.Create(ctx, name, args...)
}

func kubectl(ctx context.Context, c *harness.Cluster, stdin string, args ...string) harness.Result {
	return c.RunIn(ctx, strings.NewReader(stdin), append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...)
}

func succeed() OmegaMatcher { return HaveField("Code", 0) }

func failWith(code int, words string) OmegaMatcher {
	return And(HaveField("Code", code), HaveField("Stderr", ContainSubstring(words)))
}

// belongings lists the snapshot helper containers and volumes in a container engine.
func belongings(ctx context.Context, e *harness.Engine) []string {
	GinkgoHelper()
	helpers, err := e.API.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("name", "kluster-helper-"))})
	Expect(err).NotTo(HaveOccurred())
	volumes, err := e.API.VolumeList(ctx, volume.ListOptions{Filters: filters.NewArgs(filters.Arg("name", "kluster-"))})
	Expect(err).NotTo(HaveOccurred())
	names := []string{}
	for _, h := range helpers {
		names = append(names, h.Names...)
	}
	for _, v := range volumes.Volumes {
		// The pool replaces the record of an earlier suite's cluster when it pauses that cluster.
		if !strings.HasPrefix(v.Name, "kluster-record-pool-") {
			names = append(names, v.Name)
		}
	}
	return names
}
