package failure

import "slices"

// Code returns the exit code for err: 0 for nil, otherwise the outermost positive ExitCode in its
// tree, or 1 if there is none.
func Code(err error) int {
	if err == nil {
		return CodeOK
	}
	code := CodeFailed
	walk(err, func(e error) bool {
		if c, ok := e.(interface{ ExitCode() int }); ok && c.ExitCode() > 0 {
			code = c.ExitCode()
			return false
		}
		return true
	})
	return code
}

// Hints returns the hints of err and the errors it wraps, outermost first, without duplicates.
func Hints(err error) []string {
	var hints []string
	add := func(hint string) {
		if hint != "" && !slices.Contains(hints, hint) {
			hints = append(hints, hint)
		}
	}
	walk(err, func(e error) bool {
		switch e := e.(type) { //nolint:errorlint // walk does the unwrapping
		case *Error:
			for _, hint := range e.hints {
				add(hint)
			}
		case interface{ Hint() string }:
			add(e.Hint())
		}
		return true
	})
	return hints
}

// Outputs returns the command outputs attached to err and the errors it wraps.
func Outputs(err error) []string {
	all, _ := outputs(err)
	return all
}

// outputs returns the command outputs and log paths in err's tree.
func outputs(err error) (outputs, logs []string) {
	add := func(list *[]string, text string) {
		if text != "" && !slices.Contains(*list, text) {
			*list = append(*list, text)
		}
	}
	walk(err, func(e error) bool {
		if e, ok := e.(*Error); ok { //nolint:errorlint // walk does the unwrapping
			add(&outputs, e.output)
			add(&logs, e.log)
		}
		return true
	})
	return outputs, logs
}

// walk calls visit for err and every error it wraps, depth first, until visit returns false. It
// reports whether the walk completed.
func walk(err error, visit func(error) bool) bool {
	if err == nil {
		return true
	}
	if !visit(err) {
		return false
	}
	switch e := err.(type) { //nolint:errorlint // this function implements the unwrapping
	case interface{ Unwrap() error }:
		return walk(e.Unwrap(), visit)
	case interface{ Unwrap() []error }:
		for _, cause := range e.Unwrap() {
			if !walk(cause, visit) {
				return false
			}
		}
	}
	return true
}
