package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/docker/go-units"
)

// Count formats a number with a singular or plural noun: "1 spec", "2 specs".
func Count(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

// Short formats a duration compactly: 0.4s, 12s, 3m20s, 1h05m.
func Short(t time.Duration) string {
	switch {
	case t < 0:
		return "0.0s"
	case t < 10*time.Second:
		return fmt.Sprintf("%.1fs", t.Truncate(100*time.Millisecond).Seconds())
	case t < time.Minute:
		return fmt.Sprintf("%ds", int(t.Seconds()))
	case t < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(t.Minutes()), int(t.Seconds())%60)
	default:
		return fmt.Sprintf("%dh%02dm", int(t.Hours()), int(t.Minutes())%60)
	}
}

// Few joins at most limit names and counts the rest: "a, b and 3 more".
func Few(names []string, limit int) string {
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// Size formats a number of bytes: 12B, 3KiB, 1.5MiB.
func Size(bytes int64) string { return units.BytesSize(float64(bytes)) }
