package chaos_test

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
)

// fault is a disruption of some nodes, usually injected by kluster.
type fault struct {
	// words holds the arguments for "kluster fault".
	words []string
	// The do function injects a fault that kluster does not provide. The say field describes that
	// fault.
	do  func(ctx context.Context, x *experiment) error
	say string
}

// The faults. A killed process is restarted by its supervisor.
var (
	killed    = fault{words: []string{"kill"}}
	paused    = fault{words: []string{"pause"}}
	diskFull  = fault{words: []string{"disk-full"}}
	restarted = fault{do: restart, say: "restart of the containers, by the engine"}
)

func partition(direction string) fault {
	return fault{words: []string{"partition", "--direction", direction}}
}

func process(name string) fault { return fault{words: []string{"kill-process", "--process", name}} }

func latency(delay string) fault { return fault{words: []string{"latency", "--delay", delay}} }

func loss(percent string) fault { return fault{words: []string{"loss", "--percent", percent}} }

func (f fault) String() string {
	if f.do != nil {
		return f.say
	}
	return "kluster fault " + strings.Join(f.words, " ")
}

// restart restarts the containers of all targets at once, directly in the container engine.
func restart(ctx context.Context, x *experiment) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, machine := range x.targets {
		g.Go(func() error { return x.engine.Restart(ctx, machine) })
	}
	return g.Wait()
}

// begin injects the fault and returns once it is in effect.
func (x *experiment) begin(ctx context.Context) {
	GinkgoHelper()
	f := x.row.fault
	if f.do != nil {
		Expect(f.do(ctx, x)).To(Succeed())
		return
	}
	lasts := x.row.lasts
	if x.row.starts { // keep the fault active until "kluster node start" ends it
		lasts += recovery
	}
	if x.row.stagger == 0 {
		x.order(ctx, lasts, x.targets...)
		return
	}
	for i, machine := range x.targets {
		x.order(ctx, x.row.lasts+time.Duration(i)*x.row.stagger, machine)
	}
}

// order runs kluster to inject the fault, and records when the fault expires. The suite does not
// run kluster again until the cluster has recovered, so the fault must be undone automatically.
func (x *experiment) order(ctx context.Context, lasts time.Duration, machines ...string) {
	GinkgoHelper()
	words := append([]string{"fault"}, x.row.fault.words...)
	words = append(words, "--cluster", c.Name, "--output", "json", "--detach")
	if lasts > 0 {
		words = append(words, "--for", lasts.String())
	}
	r := c.Run(ctx, append(words, machines...)...)
	Expect(r.Code).To(BeZero(), r.String())
	var made []struct{ Until time.Time }
	r.Decode(&made)
	Expect(made).To(HaveLen(1))
	until := x.At(made[0].Until)
	if lasts == 0 {
		return
	}
	if x.undone == 0 {
		x.undone = until
	}
	x.last = until
}
