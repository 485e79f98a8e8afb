package e2erun

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/ops/e2erun/nodesuite"
	"github.com/kluster-project/kluster/provider"
)

func TestASpecIsLeftOutIfTheKernelLacksItsFeature(t *testing.T) {
	for _, test := range []struct {
		name, output string
		err          error
		wantLeftOut  int
	}{
		{name: "the kernel has it", output: "yes\n"},
		{name: "the kernel lacks it", wantLeftOut: 1},
		{name: "the probe cannot run", err: errors.New("the node is gone")},
	} {
		t.Run(test.name, func(t *testing.T) {
			node := &nodesuite.Node{Exec: func(_ context.Context, cmd provider.Command) error {
				_, err := io.WriteString(cmd.Stdout, test.output)
				return errors.Join(err, test.err)
			}}
			specs := []runner.Spec{{Name: "[sig-node] PrivilegedPod should enable privileged commands"}, {Name: "another"}}
			x := &run{suite: plan.Suite{Program: plan.Node}, clusters: []*target{{node: node}}, binaries: []binary{{plan: runner.Plan{Specs: specs}}}}

			err := x.dropSpecsOfHost(t.Context(), nil)
			if !errors.Is(err, test.err) || len(x.leftOut) != test.wantLeftOut {
				t.Errorf("got %v left out and error %v, want %d and %v", x.leftOut, err, test.wantLeftOut, test.err)
			}
		})
	}
}
