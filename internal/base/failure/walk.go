package failure

import "slices"

// Code returns the exit code for err, or 0 if err is nil. It uses the outermost error in err's tree
// that has a positive ExitCode, and defaults to 1.
func Code(err error) int {
	if err == nil {
		return CodeOK
	}
	for _, e := range flatten(err) {
		if c, ok := e.(interface{ ExitCode() int }); ok && c.ExitCode() > 0 {
			return c.ExitCode()
		}
	}
	return CodeFailed
}

// Hints returns the hints of err and the errors it wraps, outermost first, without duplicates.
func Hints(err error) []string { return hintsFor(err, anyFlag) }

func anyFlag(string) bool { return true }

func hintsFor(err error, hasFlag func(name string) bool) (texts []string) {
	for _, e := range flatten(err) {
		for _, h := range ownHints(e) {
			if h.flag == "" || hasFlag(h.flag) {
				texts = appendNew(texts, h.text)
			}
		}
	}
	return texts
}

func ownHints(err error) []hint {
	switch e := err.(type) { //nolint:errorlint // flatten does the unwrapping
	case *Error:
		return e.hints
	case interface{ FlagHint() (flag, text string) }:
		flag, text := e.FlagHint()
		return []hint{{text: text, flag: flag}}
	case interface{ Hint() string }:
		return []hint{{text: e.Hint()}}
	}
	return nil
}

// Outputs returns the command outputs attached to err and the errors it wraps.
func Outputs(err error) []string {
	all, _ := outputs(err)
	return all
}

// outputs returns the command outputs and log paths in err's tree.
func outputs(err error) (outputs, logs []string) {
	var filters []func(string) string
	for _, e := range flatten(err) {
		if e, ok := e.(*Error); ok { //nolint:errorlint // flatten does the unwrapping
			outputs, logs = appendNew(outputs, e.output), appendNew(logs, e.log)
			if e.outputFilter != nil {
				filters = append(filters, e.outputFilter)
			}
		}
	}
	for _, filter := range filters {
		for i := range outputs {
			outputs[i] = filter(outputs[i])
		}
	}
	return outputs, logs
}

// appendNew appends the texts that are neither empty nor already in list.
func appendNew(list []string, texts ...string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// flatten returns err and every error it wraps, depth first.
func flatten(err error) []error {
	all := []error{err}
	switch e := err.(type) { //nolint:errorlint // this function implements the unwrapping
	case interface{ Unwrap() error }:
		all = append(all, flatten(e.Unwrap())...)
	case interface{ Unwrap() []error }:
		for _, cause := range e.Unwrap() {
			all = append(all, flatten(cause)...)
		}
	}
	return all
}
