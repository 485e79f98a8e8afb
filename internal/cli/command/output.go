package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/encode"
)

// Output formats.
const (
	FormatTable = "table"
	FormatJSON  = "json"
	FormatName  = "name"
	FormatYAML  = "yaml"
	FormatText  = "text"
)

// AddOutput adds -o with table, json and name.
func AddOutput(cmd *cobra.Command, c *Choice) {
	AddChoice(cmd, c, "output", "o", "output format", FormatTable, FormatJSON, FormatName)
}

// Table is what -o table and -o name print: the first column holds names.
type Table struct {
	Head []string
	Rows [][]string
}

// Show prints items as JSON, or the table or names that render makes of them.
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

// PrintJSON prints v as an indented document.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// Print prints the table.
func (t Table) Print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	for _, row := range append([][]string{t.Head}, t.Rows...) {
		var cells []string
		for _, cell := range row {
			cells = append(cells, encode.TerminalLine(cell))
		}
		fmt.Fprintln(tw, strings.TrimRight(strings.Join(cells, "\t"), "\t")) // Flush gives the error
	}
	if err := tw.Flush(); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// Names are the first column.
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

// ListOf makes sure that an empty list is printed as [] and not as null.
func ListOf[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}

// OrDash keeps columns in place where something is not known.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// Print prints what a verb has done: the result as JSON, else the names of what it is about.
func (a *App) Print(format string, result any, names ...string) error {
	a.Close()
	if format == FormatJSON {
		return PrintJSON(a.Streams.Out, result)
	}
	return printLines(a.Streams.Out, names)
}

// PrintNames prints what was done, also where it ended with an error.
func (a *App) PrintNames(names []string, err error) error {
	return errors.Join(err, a.Print(FormatName, nil, names...))
}
