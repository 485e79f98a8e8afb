package command

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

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
	FormatNone  = "none"
)

// AddOutput adds the -o flag, with JSON, YAML and the given formats. The first of those is the default.
func AddOutput(cmd *cobra.Command, c *Choice, formats ...string) {
	AddChoice(cmd, c, "output", "o", "output format", append(formats, FormatJSON, FormatYAML)...)
}

// AddListOutput adds the -o flag of a command that prints a table.
func AddListOutput(cmd *cobra.Command, c *Choice) {
	AddOutput(cmd, c, FormatTable, FormatWide, FormatName)
}

// IsData reports whether a format prints all fields of a result.
func IsData(format string) bool { return format == FormatJSON || format == FormatYAML }

// PrintData prints a result as JSON or YAML. Both have the same keys.
func PrintData(w io.Writer, format string, result any) error {
	if format == FormatJSON {
		return PrintJSON(w, result)
	}
	text, err := yaml.Marshal(result)
	if err == nil {
		_, err = w.Write(text)
	}
	if err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// Show prints items in the given format. Except for JSON and YAML, the render function builds the
// table.
func Show[T any](w io.Writer, format string, items T, render func(T) Table) error {
	switch format {
	case FormatJSON, FormatYAML:
		return PrintData(w, format, items)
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

// Print stops the progress display and prints the command's output: the result with -o json or
// -o yaml, and otherwise the names, one per line.
func (a *App) Print(format string, result any, names ...string) error {
	a.Close()
	if IsData(format) {
		return PrintData(a.Streams.Out, format, result)
	}
	return printLines(a.Streams.Out, names)
}

// Emit is like Print for one of several results, and leaves the progress display running.
func (a *App) Emit(format string, result any, names ...string) error {
	if format == FormatYAML {
		if err := printLines(a.Streams.Out, []string{"---"}); err != nil {
			return err
		}
	}
	if IsData(format) {
		return PrintData(a.Streams.Out, format, result)
	}
	return printLines(a.Streams.Out, names)
}

// PrintNames prints the names of what a command changed, even if it then failed with err.
func (a *App) PrintNames(format string, names []string, err error) error {
	if err != nil && len(names) == 0 {
		return err
	}
	if format == FormatNone {
		return err
	}
	return errors.Join(err, a.Print(format, ListOf(names), names...))
}
