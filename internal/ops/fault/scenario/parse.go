package scenario

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Default and maximum durations.
const (
	DefaultTimeout = "15m"
	DefaultWait    = "1m"
	longest        = 24 * time.Hour
)

const (
	// maxSteps and maxDepth limit a scenario's size. Real scenarios stay far below both limits.
	maxSteps = 1000
	maxDepth = 8
)

// builtInNames returns the names of the built-in scenarios.
func builtInNames() []string {
	names, _ := fs.Glob(configs.Scenarios(), "*.yaml") // the pattern is valid
	for i, file := range names {
		names[i] = strings.TrimSuffix(file, ".yaml")
	}
	return names
}

// Named returns the built-in scenarios.
func Named() ([]*Scenario, error) {
	var all []*Scenario
	for _, name := range builtInNames() {
		s, err := Load(name, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// Load reads a scenario from a file ("-" for stdin), or a built-in scenario by name. The error is a
// *clusterconfig.Invalid.
func Load(path string, stdin io.Reader) (*Scenario, error) {
	name, data, err := Source(path, stdin)
	if err != nil {
		return nil, err
	}
	return Parse(name, data)
}

// Source returns the file name and the YAML text of the scenario that Load reads.
func Source(path string, stdin io.Reader) (name string, data []byte, err error) {
	if data, err := fs.ReadFile(configs.Scenarios(), path+".yaml"); err == nil {
		return path + ".yaml", data, nil
	}
	name, data, err = clusterconfig.ReadFile(path, stdin)
	if invalid, ok := errors.AsType[*clusterconfig.Invalid](err); ok && !strings.ContainsAny(path, "./") {
		invalid.Problems[0].Hint = "built-in scenarios: " + strings.Join(builtInNames(), ", ")
		if near := suggest.Nearest(path, builtInNames()); near != "" {
			invalid.Problems[0].Hint = fmt.Sprintf("did you mean %q?", near)
		}
	}
	return name, data, err
}

// Parse parses and validates a scenario. name is the file name used in messages. The error is a
// *clusterconfig.Invalid that lists every problem.
func Parse(name string, data []byte) (*Scenario, error) {
	return clusterconfig.Decode(name, data, "start the file with name: and steps:", "put each scenario in its own file", check)
}

type checker struct {
	wrong clusterconfig.ReportFunc
	// names lists the names that earlier fault steps defined in their "as" fields.
	names []string
	steps int
}

var nameForm = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)

func check(s *Scenario, wrong clusterconfig.ReportFunc) {
	c := &checker{wrong: wrong}
	if !nameForm.MatchString(s.Name) {
		wrong("name", "use lower-case letters, digits and hyphens", "must be set to a valid name")
	}
	if s.Needs.ControlPlanes < 0 || s.Needs.Workers < 0 {
		wrong("needs", "", "node counts must not be negative")
	}
	c.time("timeout", s.Timeout)
	if len(s.Steps) == 0 {
		wrong("steps", "", "at least one step is required")
	}
	c.list("steps", s.Steps, 1)
}

func (c *checker) list(path string, steps []Step, depth int) {
	if depth > maxDepth {
		c.wrong(path, "", "steps are nested more than %d levels deep", maxDepth)
		return
	}
	for i := range steps {
		c.steps++
		if c.steps > maxSteps {
			c.wrong(path, "", "the scenario has more than %d steps", maxSteps)
			return
		}
		c.step(fmt.Sprintf("%s[%d]", path, i), &steps[i], depth)
	}
}

func (c *checker) step(path string, s *Step, depth int) {
	given := count(s.Fault != nil, s.Clear, s.Wait != nil, s.Check != nil, s.Parallel != nil)
	if given != 1 {
		c.wrong(path, "", "a step must set exactly one of fault, clear, wait, check and parallel, got %d", given)
	}
	if s.Fault != nil {
		c.fault(path+".fault", s.Fault)
	}
	if s.Wait != nil {
		c.wait(path+".wait", s.Wait)
	}
	if s.Check != nil {
		c.condition(path+".check.that", s.Check.That)
		c.time(path+".check.within", s.Check.Within)
		c.time(path+".check.during", s.Check.During)
	}
	if s.Parallel != nil {
		if len(s.Parallel) == 0 {
			c.wrong(path+".parallel", "", "at least one step is required")
		}
		c.list(path+".parallel", s.Parallel, depth+1)
	}
}

func (c *checker) wait(path string, w *Wait) {
	if count(w.For != "", w.Until != nil) != 1 {
		c.wrong(path, "", `must set exactly one of "for" and "until"`)
	}
	c.time(path+".for", w.For)
	c.time(path+".timeout", w.Timeout)
	if w.Until != nil {
		c.condition(path+".until", w.Until)
	}
}

func (c *checker) fault(path string, f *Fault) {
	info, err := faultspec.Get(faultspec.Kind(f.Kind))
	if err != nil {
		c.wrong(path+".kind", "", "%s", err)
		return
	}
	if len(f.Nodes) == 0 && f.Pods == nil {
		c.wrong(path+".nodes", "", "at least one node is required")
	}
	c.selectors(path+".nodes", f.Nodes)
	c.selectors(path+".from", f.From)
	if len(f.From) > 0 && !info.Between {
		c.wrong(path+".from", "", "not supported by fault %s, which is not a network fault", f.Kind)
	}
	if f.As != "" {
		if !nameForm.MatchString(f.As) {
			c.wrong(path+".as", "use lower-case letters, digits and hyphens", "must be a valid name")
		}
		c.names = append(c.names, f.As)
	}
	if _, ok := f.Params[faultspec.ParamFrom]; ok {
		c.wrong(path+".params["+faultspec.ParamFrom+"]", `move "from" up one level, as a list of node selectors`, "not allowed in params")
		return
	}
	if !c.time(path+".for", f.For) {
		return
	}
	if err := f.validate(); err != nil {
		for line := range strings.Lines(err.Error()) {
			c.wrong(path, "", "%s", strings.TrimSpace(line))
		}
	}
}

func (f *Fault) validate() error {
	spec, err := f.spec()
	if err != nil {
		return err
	}
	if len(f.Nodes) > 0 || f.Pods == nil {
		spec.Nodes = []string{"node"} // a placeholder, because selectors are resolved when the step starts
	}
	_, err = spec.Complete()
	return err
}

// selection holds the node selectors from one Condition field, and a format string for the step's
// title.
type selection struct {
	field, titleFormat string
	selectors          []string
}

func (c *Condition) selections() []selection {
	return []selection{
		{"ready", "%s is Ready", c.Ready},
		{"notReady", "%s is not Ready", c.NotReady},
		{"answers", "the API answers through %s", c.Answers},
		{"silent", "the API does not answer through %s", c.Silent},
		{"writes", "writes succeed through %s", c.Writes},
		{"refuses", "writes fail through %s", c.Refuses},
	}
}

func (c *checker) condition(path string, cond *Condition) {
	if cond == nil {
		c.wrong(path, "", "is required")
		return
	}
	given := count(cond.Pods != nil, cond.Undone, cond.Command != nil)
	for _, l := range cond.selections() {
		given += count(l.selectors != nil)
		if l.selectors != nil && len(l.selectors) == 0 {
			c.wrong(path+"."+l.field, "", "at least one node is required")
		}
		c.selectors(path+"."+l.field, l.selectors)
	}
	if given != 1 {
		c.wrong(path, "", "a condition must set exactly one of ready, notReady, answers, silent, writes, refuses, pods, undone and command, got %d", given)
	}
	if cond.Pods != nil && cond.Pods.Namespace == "" {
		c.wrong(path+".pods.namespace", "", "is required")
	}
	if cond.Command != nil && (len(cond.Command.Args) == 0 || cond.Command.Args[0] == "") {
		c.wrong(path+".command.args", "", "must be a command followed by its arguments")
	}
}

func (c *checker) selectors(path string, all []string) {
	for i, text := range all {
		name, isName := strings.CutPrefix(text, "$")
		switch {
		case isName && !slices.Contains(c.names, name):
			c.wrong(fmt.Sprintf("%s[%d]", path, i), suggest.Nearest(name, c.names), `no earlier fault sets "as: %s"`, name)
		case !isName && !selectorForm.MatchString(text):
			c.wrong(fmt.Sprintf("%s[%d]", path, i), selectorHelp, "invalid node selector %q", text)
		}
	}
}

// time validates a duration string, which may be empty.
func (c *checker) time(path, text string) bool {
	if text == "" {
		return true
	}
	if d, err := time.ParseDuration(text); err != nil || d <= 0 || d > longest {
		c.wrong(path, "", `must be a duration such as "20s" or "2m", at most %v`, longest)
		return false
	}
	return true
}

// duration parses a validated duration. It returns 0 for an empty string.
func duration(text string) time.Duration {
	d, _ := time.ParseDuration(text)
	return d
}

func count(all ...bool) int {
	n := 0
	for _, is := range all {
		if is {
			n++
		}
	}
	return n
}
