package command

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Output formats.
const (
	FormatTable = "table"
	FormatWide  = "wide"
	FormatJSON  = "json"
	FormatName  = "name"
	FormatYAML  = "yaml"
	FormatText  = "text"
)

// AddOutput adds the -o flag with the formats table, json, name and wide.
func AddOutput(cmd *cobra.Command, c *Choice) {
	AddChoice(cmd, c, "output", "o", "output format", FormatTable, FormatJSON, FormatName, FormatWide)
}

// Show prints items in the given format. For all formats but JSON, the render function builds the
// table.
func Show[T any](w io.Writer, format string, items T, render func(T) Table) error {
	switch format {
	case FormatJSON:
		return PrintJSON(w, items)
	case FormatName:
		return printLines(w, render(items).Names())
	case FormatWide:
		return printLines(w, render(items).Lines())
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
func OrDash(text string) string { return cmp.Or(text, "-") }

// Print stops the progress display and prints the command's output. With -o json it prints the
// result as JSON. Otherwise it prints the names, one per line.
func (a *App) Print(format string, result any, names ...string) error {
	a.Close()
	return a.Emit(format, result, names...)
}

// Emit is like Print, but leaves the progress display running.
func (a *App) Emit(format string, result any, names ...string) error {
	if format == FormatJSON {
		return PrintJSON(a.Streams.Out, result)
	}
	return printLines(a.Streams.Out, names)
}

// PrintNames prints names even if err is not nil, and returns err joined with any write error.
func (a *App) PrintNames(names []string, err error) error {
	return errors.Join(err, a.Print(FormatName, nil, names...))
}
