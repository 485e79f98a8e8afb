package runner

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
)

// Linux allows 128 KiB per argument, and 2 MiB (a quarter of the default stack size) for all
// arguments plus the environment.
const (
	maxFocus = 100 << 10
	maxArgs  = 1536 << 10
)

// exactly returns a filter that selects only the named specs.
func (p Plan) exactly(names []string) (report.Filter, error) {
	var f report.Filter
	total := 0
	for rest := names; len(rest) > 0; {
		re := strings.Builder{}
		re.WriteString("^" + regexp.QuoteMeta(p.Description+" ") + "(?:")
		n := 0
		for ; n < len(rest); n++ {
			quoted := regexp.QuoteMeta(rest[n])
			if n > 0 && re.Len()+len(quoted) > maxFocus {
				break
			}
			if n > 0 {
				re.WriteByte('|')
			}
			re.WriteString(quoted)
		}
		re.WriteString(")$")
		f.Focus = append(f.Focus, re.String())
		total += re.Len()
		rest = rest[n:]
	}
	if total > maxArgs {
		return f, fmt.Errorf("cannot select %d specs by name: the arguments need %d KiB, but the limit is %d KiB", len(names), total>>10, maxArgs>>10)
	}
	return f, nil
}

// only returns a plan with the wanted specs and the other specs in their groups.
func (p Plan) only(wanted map[string]bool) Plan {
	groups := map[string]bool{}
	for _, s := range p.Specs {
		if s.Group != "" && wanted[s.Name] {
			groups[s.Group] = true
		}
	}
	part := Plan{Description: p.Description}
	for _, s := range p.Specs {
		if groups[s.Group] || wanted[s.Name] {
			part.Specs = append(part.Specs, s)
		}
	}
	return part
}
