package report

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
)

// escapes matches terminal escape sequences.
var escapes = regexp.MustCompile("\x1b(\\[[0-9;?]*[ -/]*[@-~]|\\][^\x07\x1b]*(\x07|\x1b\\\\)|[@-Z\\\\-_])")

// plain removes terminal escapes and control characters other than newline and tab, and replaces
// invalid UTF-8.
func plain(text string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if strings.Contains(text, "\x1b") {
		text = escapes.ReplaceAllString(text, "")
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, text)
}

// clip shortens text by replacing its middle with a line that says how much was omitted. A quarter
// of the kept bytes come from the start, and the rest come from the end.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	head, tail := strings.ToValidUTF8(text[:most/4], ""), strings.ToValidUTF8(text[len(text)-(most-most/4):], "")
	return fmt.Sprintf("%s\n... %s omitted ...\n%s", head, status.Size(int64(len(text)-len(head)-len(tail))), tail)
}

// firstLines returns the first n lines of text and reports whether more follow.
func firstLines(text string, n int) (lines string, more bool) {
	all := strings.SplitN(text, "\n", n+1)
	if len(all) <= n {
		return text, false
	}
	return strings.TrimRight(strings.Join(all[:n], "\n"), "\n"), strings.TrimSpace(all[n]) != ""
}

// oneLine collapses text to one line and truncates it after n bytes.
func oneLine(text string, n int) string { return encode.Clip(encode.OneLine(text), n) }
