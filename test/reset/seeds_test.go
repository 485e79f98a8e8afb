package reset_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
)

// seeded is a cluster whose checkpoints a spec remembers by itself.
type seeded struct {
	*table
	random *rand.Rand
	// checkpoints holds the result of files at each checkpoint, whose name has its index.
	checkpoints []map[string]string
}

// files returns the names, modes and content of the files in each row's emptyDir, as the node sees them. It leaves
// out the files that an init container writes differently at each start.
func (s *seeded) files(ctx context.Context) map[string]string {
	GinkgoHelper()
	const script = `cd "/var/lib/kubelet/pods/$0/volumes/kubernetes.io~empty-dir/data"
		find . -type f ! -name address ! -name ca | sort | while read -r file; do stat -c '%n %a %u' "$file"; cat "$file"; done`
	all := map[string]string{}
	for _, row := range s.set.Rows {
		pods := row.Pods(ctx, s.Cluster)
		Expect(pods).To(HaveLen(1), row.Name)
		all[row.Name] = s.MustExec(ctx, s.firstNode(), "sh", "-ec", script, string(pods[0].UID))
	}
	return all
}

func (s *seeded) seed(ctx context.Context) {
	for _, row := range ordinary.Draw(s.random, s.set.Rows, 3) {
		if row.Data != ordinary.NoData {
			row.Write(ctx, s.Cluster)
		}
	}
}

func (s *seeded) save(ctx context.Context) {
	s.run(ctx, "checkpoint", "save", fmt.Sprint("c", len(s.checkpoints)))
	s.checkpoints = append(s.checkpoints, s.files(ctx))
}

func (s *seeded) restart(ctx context.Context) {
	s.run(ctx, "node", "restart", s.firstNode())
}

func (s *seeded) swap(ctx context.Context) {
	to := "cri-o"
	if strings.HasPrefix(s.Nodes(ctx)[0].Status.NodeInfo.ContainerRuntimeVersion, to) {
		to = "containerd"
	}
	s.run(ctx, "runtime", "swap", "--to", to, "--all")
}

func (s *seeded) resetToAny(ctx context.Context) {
	GinkgoHelper()
	index := len(s.checkpoints) - 1 - s.random.IntN(min(2, len(s.checkpoints)))
	ordinary.DeletePods(ctx, s.Cluster, ordinary.Draw(s.random, s.set.Rows, 3+s.random.IntN(3)))

	r := s.run(ctx, "reset", fmt.Sprint("c", index))

	GinkgoWriter.Print(r.Stderr)
	Expect(r.Stderr).NotTo(ContainSubstring("warning"))
	Expect(s.files(ctx)).To(Equal(s.checkpoints[index]))
	for _, row := range ordinary.Named("webhook", "init-address", "copied-ca", "unpacked-address") {
		Expect(row.Ask(ctx, s.Cluster)).To(Equal(s.set.Want(row)))
	}
}

var _ = It("keeps what containers wrote through any sequence of checkpoints, resets, restarts and swaps", func(ctx SpecContext) {
	set := ordinary.New(ctx, harness.New(), ordinary.Named("leader", "db-emptydir", "db-fsgroup", "init-address", "webhook", "copied-ca", "unpacked-address"))
	s := &seeded{table: &table{subject: create(ctx, set.Flags()...), set: set}, random: harness.Random("seeds")}
	between := map[string]func(context.Context){"seed": s.seed, "restart": s.restart, "reset": s.resetToAny, "swap": s.swap}
	names := slices.Sorted(maps.Keys(between))
	s.save(ctx)

	// Each round has a checkpoint of what up to two steps have left, and ends with a reset.
	first := s.random.IntN(len(names))
	for round := range harness.Repetitions(6, 40) {
		steps := []string{names[s.random.IntN(len(names))], names[(first+round)%len(names)]}[s.random.IntN(2):]
		By(fmt.Sprintf("round %d: %v", round, steps))
		for _, name := range steps {
			between[name](ctx)
		}
		s.save(ctx)
		s.resetToAny(ctx)
	}
}, NodeTimeout(time.Hour))
