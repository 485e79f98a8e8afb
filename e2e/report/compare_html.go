package report

import (
	"io"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

type comparePage struct {
	Title      string
	Comparison *Comparison
	Tallies    []compareTally
	Rows       []compareRow
}

type compareTally struct {
	Difference Difference
	Count      int
	Text       string
}

type compareRow struct {
	ComparedSpec
	ID, Rank  int
	SIG, Full string
	Name      []word
}

// differenceText maps each difference to its label on the page.
var differenceText = map[Difference]string{
	StateDiffers: "results differ", DiffersAsExpected: "differ as expected", Absent: "not in all reports", TimeDiffers: "durations differ", Same: "same",
}

// WriteHTML writes the comparison as a self-contained HTML page.
func (c *Comparison) WriteHTML(w io.Writer) error {
	p := &comparePage{Title: c.Headline(), Comparison: c}
	for _, d := range differences {
		if n := c.Count(d); n > 0 {
			p.Tallies = append(p.Tallies, compareTally{d, n, differenceText[d]})
		}
	}
	common := commonTags(xslices.Map(c.Specs, func(s ComparedSpec) Spec { return Spec{Name: s.Name} }))
	for i, s := range c.Specs {
		p.Rows = append(p.Rows, compareRow{s, i, slices.Index(differences, s.Difference), sig(s.Name), s.Name, words(s.Name, common)})
	}
	return writePage(w, "compare.html.tmpl", p)
}

// Text returns the label for the row's difference.
func (r compareRow) Text() string { return differenceText[r.Difference] }
