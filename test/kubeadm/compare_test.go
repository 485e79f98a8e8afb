package kubeadm_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
)

// differences lists the entries that differ between two snapshots, ignoring allowed differences.
func differences(want, got snapshot, allowed []allowance) (out []string) {
	keys := map[string]bool{}
	for k := range want {
		keys[k] = true
	}
	for k := range got {
		keys[k] = true
	}
	for k := range keys {
		a, inWant := want[k]
		b, inGot := got[k]
		if inWant == inGot && a == b {
			continue
		}
		a, b, skip := permit(k, a, b, allowed)
		switch {
		case skip || (inWant == inGot && a == b):
		case !inGot:
			out = append(out, fmt.Sprintf("%s: kubeadm makes it, kluster does not:\n%s", k, indent(a)))
		case !inWant:
			out = append(out, fmt.Sprintf("%s: kluster makes it, kubeadm does not:\n%s", k, indent(b)))
		default:
			out = append(out, fmt.Sprintf("%s (-kubeadm +kluster):\n%s", k, indent(cmp.Diff(strings.Split(a, "\n"), strings.Split(b, "\n")))))
		}
	}
	slices.Sort(out)
	return out
}

// permit removes the allowed differences from a and b. It returns true if the whole entry is
// ignored.
func permit(key, a, b string, allowed []allowance) (string, string, bool) {
	for _, p := range allowed {
		if !p.key.MatchString(key) {
			continue
		}
		if p.text == nil {
			return a, b, true
		}
		a, b = p.text.ReplaceAllString(a, ""), p.text.ReplaceAllString(b, "")
	}
	return a, b, false
}

func indent(s string) string {
	return "    " + strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n    ")
}
