package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
)

// timingsEnv is the environment variable that holds the path of a JSON file. The file maps each
// selected spec to its expected duration in seconds.
const timingsEnv = "KLUSTER_E2E_TIMINGS"

// notToRun is the priority of unselected specs. They come last, because Ginkgo takes longer to skip
// them all than to run a typical spec.
const notToRun ginkgo.SpecPriority = -1

func init() {
	beforeSpecs = append(beforeSpecs, func() error { return longestFirst(os.Getenv(timingsEnv)) })
}

// longestFirst prioritizes specs by their durations in the timings file, if one is given. It also
// empties containers without selected specs. Otherwise each process would build, sort and skip
// thousands of specs before running any. Call it before the spec tree is built.
func longestFirst(file string) error {
	if file == "" {
		return nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("reading timings: %w", err)
	}
	times := timings{}
	if err := json.Unmarshal(data, &times.seconds); err != nil {
		return fmt.Errorf("reading timings %s: %w", file, err)
	}
	for name := range times.seconds {
		times.names = append(times.names, name)
	}
	slices.Sort(times.names)
	ginkgo.AddTreeConstructionNodeArgsTransformer(func(kind types.NodeType, _ ginkgo.Offset, text string, args []any) (string, []any, []error) {
		switch {
		case kind == types.NodeTypeIt:
			// Append the priority last so that it overrides the framework's priority.
			args = append(args, times.priority(names(text, args)))
		case kind == types.NodeTypeContainer && !times.within(joined(containerTexts()), texts(text, args)):
			args = emptied(args)
		}
		return text, args, nil
	})
	return nil
}

// names returns the text of a spec's containers and the text of the spec itself. The result may be
// incomplete, because the framework adds more text from the arguments later.
func names(text string, args []any) (containers, leaf string) {
	if at := slices.IndexFunc(args, func(arg any) bool { _, ok := arg.(string); return !ok }); at >= 0 {
		args = args[:at] // the framework later turns the next label into text
	}
	return joined(containerTexts()), joined(texts(text, args))
}

// texts returns a Ginkgo node's text, followed by its string arguments.
func texts(text string, args []any) []string {
	all := []string{text}
	for _, arg := range args {
		if text, ok := arg.(string); ok {
			all = append(all, text)
		}
	}
	return all
}

// emptied returns a container's arguments with the body replaced by an empty function.
func emptied(args []any) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		if _, ok := arg.(func()); ok {
			args[i] = func() {}
		}
	}
	return args
}

func joined(texts []string) string {
	var some []string
	for _, t := range texts {
		if t != "" {
			some = append(some, t)
		}
	}
	return strings.Join(some, " ")
}

// containerTexts returns the texts of the enclosing containers, or nil if they are unknown. Ginkgo
// 2.27 loses track of a container once a nested container has ended.
func containerTexts() (texts []string) {
	defer func() { _ = recover() }()
	return ginkgo.CurrentTreeConstructionNodeReport().ContainerHierarchyTexts
}

// timings holds the expected durations by spec name.
type timings struct {
	seconds map[string]float64
	names   []string // sorted
}

// priority returns a spec's expected duration in tenths of a second, or notToRun if the spec is not
// selected.
func (t timings) priority(containers, leaf string) ginkgo.SpecPriority {
	longest := -1.0
	if containers != "" {
		name := strings.TrimSpace(containers + " " + leaf)
		for _, other := range t.begin(name) {
			if endsAfter(other, len(name)) {
				longest = max(longest, t.seconds[other])
			}
		}
	} else {
		for _, name := range t.names {
			if at := strings.Index(name, " "+leaf); at >= 0 && endsAfter(name, at+1+len(leaf)) {
				longest = max(longest, t.seconds[name])
			}
		}
	}
	if longest < 0 {
		return notToRun
	}
	return ginkgo.SpecPriority(10 * longest)
}

// within reports whether a container may hold a selected spec. The spec's name must start with the
// text of the enclosing containers, if known, and then contain the given texts in order.
func (t timings) within(containers string, texts []string) bool {
	return slices.ContainsFunc(t.begin(containers), func(name string) bool {
		rest, found := name[len(containers):], true
		for _, text := range texts {
			_, after, ok := strings.Cut(rest, text)
			rest, found = after, found && ok
		}
		return found
	})
}

// begin returns the spec names that have the given prefix.
func (t timings) begin(start string) []string {
	from, _ := slices.BinarySearch(t.names, start)
	to := from
	for to < len(t.names) && strings.HasPrefix(t.names[to], start) {
		to++
	}
	return t.names[from:to]
}

// endsAfter reports whether name ends at the given length, ignoring the labels that the framework
// appends (" [Slow] [Conformance]").
func endsAfter(name string, length int) bool {
	return length == len(name) || strings.HasPrefix(name[length:], " [")
}
