package command

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Width is the number of terminal columns that help must fit in, and tables outside a terminal.
const Width = 100

const (
	columnGap = 3
	// minWrapWidth is the minimum width of a wrapped column. It applies even if the table does not
	// fit.
	minWrapWidth = 18
)

// Table is the output of -o table and -o wide. -o name prints only its first column.
type Table struct {
	Head []string
	Rows [][]string
	// Optional lists the headers of the columns that Fit may omit, least important first.
	Optional []string
}

// Print writes the table to w, fitted to its width.
func (t Table) Print(w io.Writer) error { return printLines(w, t.Fit(WidthOf(w)).Lines()) }

// Names returns the first column.
func (t Table) Names() []string {
	names := make([]string, 0, len(t.Rows))
	for _, row := range t.Rows {
		names = append(names, row[0])
	}
	return names
}

// Lines returns the header and the rows with aligned columns.
func (t Table) Lines() []string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, columnGap, ' ', 0)
	for _, row := range append([][]string{t.Head}, t.Rows...) {
		fmt.Fprintln(columns, strings.Join(xslices.Map(row, encode.TerminalLine), "\t"))
	}
	_ = columns.Flush() // a strings.Builder cannot fail

	var lines []string
	for line := range strings.Lines(text.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return lines
}

// Fit narrows the table to the given width. It omits optional columns as needed, and then wraps the
// widest column. It never truncates or splits a word, so a table with very long names can still be
// too wide.
func (t Table) Fit(width int) Table {
	for _, header := range t.Optional {
		if _, total := t.widths(); total > width {
			t = t.Without(header)
		}
	}
	widths, total := t.widths()
	if total <= width {
		return t
	}
	widest := slices.Index(widths, slices.Max(widths))
	wrapped := Table{Head: t.Head}
	for _, row := range t.Rows {
		row = slices.Clone(row)
		for _, line := range wrap(encode.TerminalLine(row[widest]), max(widths[widest]-(total-width), minWrapWidth)) {
			row[widest] = line
			wrapped.Rows = append(wrapped.Rows, row)
			row = make([]string, len(row))
		}
	}
	return wrapped
}

// Without returns a copy of the table without the column that has the given header.
func (t Table) Without(header string) Table {
	i := slices.Index(t.Head, header)
	narrow := Table{Head: slices.Concat(t.Head[:i], t.Head[i+1:]), Optional: t.Optional}
	for _, row := range t.Rows {
		narrow.Rows = append(narrow.Rows, slices.Concat(row[:i], row[i+1:]))
	}
	return narrow
}

// widths returns the width of each column and of the whole table.
func (t Table) widths() (widths []int, total int) {
	for i, header := range t.Head {
		width := len(header)
		for _, row := range t.Rows {
			width = max(width, utf8.RuneCountInString(encode.TerminalLine(row[i])))
		}
		widths, total = append(widths, width), total+width+columnGap
	}
	return widths, total - columnGap
}
