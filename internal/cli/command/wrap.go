package command

import (
	"cmp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Reflow wraps the paragraphs of a text. Those with indented lines keep their layout.
func Reflow(text string, width int) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		if !strings.HasPrefix(p, " ") && !strings.Contains(p, "\n ") {
			paragraphs[i] = strings.Join(wrap(encode.OneLine(p), width), "\n")
		}
	}
	return strings.Join(paragraphs, "\n\n")
}

// wrap splits text into lines of at most width bytes, at spaces or commas. It prefers to break
// after a colon, so that the command in a hint like "run: COMMAND" stays on one line.
func wrap(text string, width int) (lines []string) {
	for len(text) > width {
		end := strings.LastIndex(text[:width+1], ": ") + 1
		if end < width/2 {
			end = cmp.Or(strings.LastIndexAny(text[:width], " ,")+1, strings.IndexAny(text, " ,")+1)
		}
		if end == 0 {
			break
		}
		lines, text = append(lines, strings.TrimSpace(text[:end])), strings.TrimSpace(text[end:])
	}
	return append(lines, text)
}
