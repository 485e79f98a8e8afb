package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/ops/outcome"
)

func TestFlagsSelectThePolicy(t *testing.T) {
	for args, want := range map[string]outcome.Policy{
		"": outcome.IfBroken, "--exit-code": outcome.IfUnproven, "--exit-code=false": outcome.Never, "--strict": outcome.IfDoubtful,
	} {
		var flags verdictFlags
		cmd := &cobra.Command{}
		flags.addTo(cmd)
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil || flags.policy() != want {
			t.Errorf("%q: got the policy %d and the error %v, want %d", args, flags.policy(), err, want)
		}
	}
}
