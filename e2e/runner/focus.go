package runner

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Linux limits each command-line argument to 128 KiB. It limits all arguments and the environment
// together to 2 MiB, a quarter of the default stack size.
const (
	maxFocus = 100 << 10
	maxArgs  = 1536 << 10
)

// filterFor returns a filter that selects only the named specs.
func (p Plan) filterFor(names []string) (report.Filter, error) {
	var f report.Filter
	total := 0
	for rest := xslices.Map(names, regexp.QuoteMeta); len(rest) > 0; {
		var re strings.Builder
		re.WriteString("^" + regexp.QuoteMeta(p.Description+" ") + "(?:" + rest[0])
		for rest = rest[1:]; len(rest) > 0 && re.Len()+len(rest[0]) <= maxFocus; rest = rest[1:] {
			re.WriteString("|" + rest[0])
		}
		re.WriteString(")$")
		f.Focus = append(f.Focus, re.String())
		total += re.Len()
	}
	if total > maxArgs {
		return f, fmt.Errorf("cannot select %d specs by name: the arguments need %d KiB, but the limit is %d KiB", len(names), total>>10, maxArgs>>10)
	}
	return f, nil
}

// only narrows the plan to the wanted specs, plus any specs that share a Group with them.
func (p Plan) only(wanted map[string]bool) Plan {
	groups := map[string]bool{}
	for _, s := range p.Specs {
		if s.Group != "" && wanted[s.Name] {
			groups[s.Group] = true
		}
	}
	return p.where(func(s Spec) bool { return groups[s.Group] || wanted[s.Name] })
}
