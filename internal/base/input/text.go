package input

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/kluster-project/kluster/internal/base/failure"
)

type encoding int

const (
	binary encoding = iota
	// text is converted to UTF-8 if it has a byte order mark, as from PowerShell's ">".
	text
	// strictText must also be valid. YAML parsers refuse invalid text without saying where it is.
	strictText
)

// TextError reports the first line of a file that is not text.
type TextError struct{ Line int }

func (e *TextError) Error() string { return fmt.Sprintf("line %d is not UTF-8 text", e.Line) }

// ExitCode returns failure.CodeUsage.
func (e *TextError) ExitCode() int { return failure.CodeUsage }

func (e encoding) decode(data []byte) ([]byte, error) {
	if e == binary {
		return data, nil
	}
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil || e == text {
		return data, err
	}

	number := 0
	for line := range bytes.Lines(data) {
		number++
		if !utf8.Valid(line) || bytes.ContainsRune(line, 0) {
			return data, &TextError{Line: number}
		}
	}
	return data, nil
}
