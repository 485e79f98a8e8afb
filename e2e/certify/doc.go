// Package certify turns a conformance run into a Certified Kubernetes submission, which is a
// directory of exactly four files. It rejects runs that would fail the checks of the CNCF bot
// (kubernetes-sigs/verify-conformance) or the CNCF's review of the log.
//
// This package is not an API: it changes without notice.
package certify

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
)

// File names in a certification bundle.
const (
	readmeFile  = "README.md"
	productFile = "PRODUCT.yaml"
	logFile     = "e2e.log"
	JUnitFile   = "junit_01.xml"
)

// files lists the only files that a bundle may contain.
var files = []string{readmeFile, productFile, logFile, JUnitFile}

// refusal is an error that lists every reason why a run cannot be certified.
type refusal struct{ Reasons []string }

func (r *refusal) Error() string {
	if len(r.Reasons) == 1 {
		return "cannot write certification bundle: " + r.Reasons[0]
	}
	return fmt.Sprintf("cannot write certification bundle (%d problems):\n- %s", len(r.Reasons), strings.Join(r.Reasons, "\n- "))
}

// reasons accumulates the reasons for a refusal.
type reasons []string

func (r *reasons) add(format string, args ...any) { *r = append(*r, fmt.Sprintf(format, args...)) }

func (r reasons) err() error {
	if len(r) == 0 {
		return nil
	}
	return &refusal{r}
}

// maxNames is the maximum number of spec names to list in one message.
const maxNames = 5

// specs formats the number of specs, followed by the first few names.
func specs(names []string) string {
	count, more := status.Count(len(names), "spec"), ""
	if len(names) > maxNames {
		names, more = names[:maxNames], " ..."
	}
	return fmt.Sprintf("%s (%s%s)", count, strings.Join(names, "; "), more)
}
