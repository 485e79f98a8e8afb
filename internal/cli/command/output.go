package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Output formats.
const (
	FormatTable = "table"
	FormatJSON  = "json"
	FormatName  = "name"
	FormatYAML  = "yaml"
	FormatText  = "text"
)

// AddOutput adds the -o flag with the formats table, json and name.
func AddOutput(cmd *cobra.Command, c *Choice) {
	AddChoice(cmd, c, "output", "o", "output format", FormatTable, FormatJSON, FormatName)
}

// Table is the output of -o table. -o name prints only its first column.
type Table struct {
	Head []string
	Rows [][]string
}

// Show prints items in the given format. render builds the table for the table and name formats.
func Show[T any](w io.Writer, format string, items T, render func(T) Table) error {
	switch format {
	case FormatJSON:
		return PrintJSON(w, items)
	case FormatName:
		return printLines(w, render(items).Names())
	default:
		return render(items).Print(w)
	}
}

// PrintJSON prints v as indented JSON.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// Print writes the table to w with aligned columns.
func (t Table) Print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	for _, row := range append([][]string{t.Head}, t.Rows...) {
		var cells []string
		for _, cell := range row {
			cells = append(cells, encode.TerminalLine(cell))
		}
		fmt.Fprintln(tw, strings.TrimRight(strings.Join(cells, "\t"), "\t")) // Flush reports write errors
	}
	if err := tw.Flush(); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// Names returns the first column.
func (t Table) Names() []string {
	names := make([]string, 0, len(t.Rows))
	for _, row := range t.Rows {
		names = append(names, row[0])
	}
	return names
}

func printLines(w io.Writer, lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintln(w, encode.Terminal(line)); err != nil {
			return fmt.Errorf("printing the result: %w", err)
		}
	}
	return nil
}

// ListOf returns items as a non-nil slice, so that an empty list is encoded as [] instead of null.
func ListOf[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}

// OrDash returns text, or "-" if it is empty, so that no table cell is blank.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// Print stops the progress display and prints result for -o json, or otherwise names, one per line.
func (a *App) Print(format string, result any, names ...string) error {
	a.Close()
	if format == FormatJSON {
		return PrintJSON(a.Streams.Out, result)
	}
	return printLines(a.Streams.Out, names)
}

// PrintNames prints names even if err is not nil, and returns err joined with any write error.
func (a *App) PrintNames(names []string, err error) error {
	return errors.Join(err, a.Print(FormatName, nil, names...))
}
