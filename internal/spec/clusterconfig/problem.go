package clusterconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Problem is a single validation error.
type Problem struct {
	// File is the file's name, "standard input", or "" for a flag.
	File string
	// Line and Column are 1-based, or 0 if unknown.
	Line, Column int
	// Field is a path such as "nodes[1].role", or a flag such as "--nodes". It is empty if the
	// problem concerns the whole file.
	Field string
	// Message describes the error. Hint, which is optional, suggests a fix.
	Message, Hint string
}

// String formats the problem as "FILE:LINE:COLUMN: FIELD: MESSAGE (HINT)", omitting empty parts.
func (p Problem) String() string {
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ":%d:%d", p.Line, max(p.Column, 1))
		}
		b.WriteString(": ")
	}
	if p.Field != "" {
		b.WriteString(p.Field + ": ")
	}
	b.WriteString(p.Message)
	if p.Hint != "" {
		b.WriteString(" (" + p.Hint + ")")
	}
	return b.String()
}

// Invalid is an error that lists every problem in a configuration: flag problems first, then file
// problems in line order.
type Invalid struct {
	Problems []Problem
}

func (e *Invalid) Error() string {
	if len(e.Problems) == 1 {
		return e.Problems[0].String()
	}
	lines := []string{fmt.Sprintf("%d problems in the configuration:", len(e.Problems))}
	for _, p := range e.Problems {
		lines = append(lines, "  "+p.String())
	}
	return strings.Join(lines, "\n")
}

// position is the location of a field in a file.
type position struct{ line, column int }

// problems collects validation errors and tracks the position of each field.
type problems struct {
	file string
	at   map[string]position
	// broken marks fields whose value has the wrong type. Further problems with them are
	// suppressed.
	broken map[string]bool
	// flags maps a field to the flag that set it.
	flags  map[string]string
	list   []Problem
	budget budget
	// failed holds an error that is not caused by the configuration, such as a failed download.
	failed error
}

// given records that a field's value came from a command-line flag.
func (p *problems) given(field, flag string) {
	if p.flags == nil {
		p.flags = map[string]string{}
	}
	p.flags[field] = flag
}

// displayName returns a field's name for use in messages. If a flag set the field or one of its
// parents, the name is that flag. Otherwise it is the field's path.
func (p *problems) displayName(field string) string {
	for at := field; at != ""; at = parentField(at) {
		if flag := p.flags[at]; flag != "" {
			return flag
		}
	}
	return field
}

// parentField returns the path of a field's parent, or "" for a top-level field.
func parentField(field string) string { return field[:max(strings.LastIndexAny(field, ".["), 0)] }

// add records a problem at a field's position in the file. If the file omits the field, add uses
// the position of the nearest parent field.
func (p *problems) add(field, hint, format string, args ...any) {
	if field = p.displayName(field); p.broken[field] {
		return
	}
	at, file := p.find(field), p.file
	// Omit the file name for a problem with a flag. A key in the file may also start with "--".
	if _, inFile := p.at[field]; !inFile && strings.HasPrefix(field, "--") {
		file = ""
	}
	p.list = append(p.list, Problem{
		File: file, Line: at.line, Column: at.column,
		Field: field, Message: fmt.Sprintf(format, args...), Hint: hint,
	})
}

func (p *problems) find(field string) position {
	for {
		if at, ok := p.at[field]; ok || field == "" {
			return at
		}
		field = parentField(field)
	}
}

// err returns p.failed if set, an *Invalid if there are problems, and nil otherwise.
func (p *problems) err() error {
	if p.failed != nil {
		return p.failed
	}
	if len(p.list) == 0 {
		return nil
	}
	slices.SortStableFunc(p.list, func(a, b Problem) int { return cmp.Or(a.Line-b.Line, a.Column-b.Column) })
	return &Invalid{Problems: slices.Compact(p.list)}
}
