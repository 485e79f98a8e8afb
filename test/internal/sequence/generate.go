package sequence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Call holds the arguments of one kluster process. The runner replaces variables such as $IMAGE.
type Call struct {
	Line string
	// IsRefused is true if kluster must fail without changing anything.
	IsRefused bool
}

// Keeps says how much of a pod a command is meant to keep. Later values keep less.
type Keeps int

const (
	// KeepsContainers means that no container stops.
	KeepsContainers Keeps = iota
	// KeepsEmptyDirs means that containers may start again, and lose their files outside volumes.
	KeepsEmptyDirs
	// KeepsPVCs means that pods may be replaced.
	KeepsPVCs
)

// Step is one command of a sequence.
type Step struct {
	Command string
	// Entry is what the runner writes to the database and to the API before the calls.
	Entry string
	Calls []Call
	Want  State
	Keeps Keeps
}

func (m *model) step(c command, number int) Step {
	entry := fmt.Sprintf("step%d", number)
	m.Rows = append(m.Rows, entry)
	m.Objects = append(m.Objects, entry)
	m.calls = nil
	m.keeps = c.keeps
	c.do(m)
	return Step{Command: c.name, Entry: entry, Calls: m.calls, Want: m.clone(), Keeps: m.keeps}
}

func (m *model) allows(c command) bool { return c.when == nil || c.when(m) }

func begin(opt Options) (*model, []Step) {
	m := newModel(opt)
	return m, []Step{m.step(command{name: "setup", do: setUp}, 0)}
}

// Random returns a setup step and count random ones. A smaller count gives the start of the same sequence.
func Random(opt Options, count int) []Step {
	m, steps := begin(opt)
	for number := 1; number <= count; number++ {
		steps = append(steps, m.step(m.choose(steps), number))
	}
	return steps
}

// choose prefers a command that has not yet followed the last one, and then one that has run least often.
func (m *model) choose(done []Step) command {
	last := done[len(done)-1].Command
	runs := map[string]int{}
	runsAfterLast := map[string]int{}
	for i, step := range done[1:] {
		runs[step.Command]++
		if done[i].Command == last {
			runsAfterLast[step.Command]++
		}
	}
	possible := xslices.Filter(commands, m.allows)
	m.random.Shuffle(len(possible), func(i, j int) { possible[i], possible[j] = possible[j], possible[i] })
	return slices.MinFunc(possible, func(a, b command) int {
		return cmp.Or(runsAfterLast[a.name]-runsAfterLast[b.name], runs[a.name]-runs[b.name])
	})
}

// Named returns a setup step and the steps of the given commands. The seed selects their arguments.
func Named(opt Options, names []string) ([]Step, error) {
	m, steps := begin(opt)
	for i, name := range names {
		possible := xslices.Filter(commands, m.allows)
		c, found := xslices.Find(possible, func(c command) bool { return c.name == name })
		if !found {
			choices := xslices.Map(possible, func(c command) string { return c.name })
			return nil, fmt.Errorf("step %d cannot be %q; choose from: %s", i+1, name, strings.Join(choices, ", "))
		}
		steps = append(steps, m.step(c, i+1))
	}
	return steps, nil
}

// Pairs returns the distinct pairs of consecutive commands, without the setup.
func Pairs(steps []Step) []string {
	var pairs []string
	for i := 2; i < len(steps); i++ {
		pairs = append(pairs, steps[i-1].Command+">"+steps[i].Command)
	}
	return xslices.Distinct(pairs)
}
