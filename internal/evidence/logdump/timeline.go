package logdump

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

const (
	timelineFile = "timeline.txt"
	maxMoments   = 2000
)

// timeline writes the timeline's file, and returns its rows.
func (e *export) timeline(f diagnose.Facts) []diagnose.Moment {
	moments, omitted := diagnose.Timeline(f, maxMoments)
	if omitted > 0 {
		e.miss(timelineFile, fmt.Errorf("%d rows omitted, Normal events first (the limit is %d)", omitted, maxMoments))
	}
	var b strings.Builder
	for i := range moments {
		m := &moments[i]
		e.hide(&m.Text)
		m.Time = m.Time.UTC()
		fmt.Fprintf(&b, "%s %-7s %s %s\n", m.Time.Format(inventory.Clock), m.Kind, cmp.Or(m.Namespace, "-"), m.Text)
	}
	if b.Len() > 0 {
		share := e.out.Share(0)
		share.Must(timelineFile, b.String(), e.Mode)
		e.miss(timelineFile, share.Err())
	}
	return moments
}
