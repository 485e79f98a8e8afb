package command

import (
	"regexp"
	"strings"
)

// Reflow wraps the paragraphs of a text. Those with indented lines keep their layout.
func Reflow(text string, width int) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		if strings.HasPrefix(p, " ") || strings.Contains(p, "\n ") {
			paragraphs[i] = fitLines(p, width)
		} else {
			paragraphs[i] = fill(p, "", "", width)
		}
	}
	return strings.Join(paragraphs, "\n\n")
}

var (
	// tableRow matches an indented line up to its last column.
	tableRow = regexp.MustCompile(`^ +\S.*  +`)
	comment  = regexp.MustCompile(`^ +# `)
)

// minColumn is the narrowest last column of a table. Below it, the column moves under the others.
const minColumn = 30

// fitLines wraps each row of a table, comment or line of prose. Other indented lines are commands, which must
// stay whole.
func fitLines(text string, width int) string {
	var fitted []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		line := lines[0]
		lines = lines[1:]
		head := tableRow.FindString(line)
		hang := strings.Repeat(" ", len(head))
		for head != "" && len(lines) > 0 && strings.HasPrefix(lines[0], hang) { // the row continues
			line += " " + strings.TrimSpace(lines[0])
			lines = lines[1:]
		}

		switch mark := comment.FindString(line); {
		case len(line) <= width:
		case mark != "":
			line = fill(line[len(mark):], mark, mark, width)
		case head != "" && width-len(head) < minColumn:
			const indent = "          "
			line = strings.TrimRight(head, " ") + "\n" + fill(line[len(head):], indent, indent, width)
		case head != "":
			line = fill(line[len(head):], head, hang, width)
		case !strings.HasPrefix(line, " "):
			line = fill(line, "", "", width)
		}
		fitted = append(fitted, line)
	}
	return strings.Join(fitted, "\n")
}

// fill wraps words into lines. The first line starts with first, and the others with rest.
func fill(text, first, rest string, width int) string {
	var lines []string
	line, gap := first, ""
	for word := range strings.FieldsSeq(text) {
		if gap != "" && len(line)+len(gap)+len(word) > width {
			lines = append(lines, line)
			line, gap = rest, ""
		}
		line += gap + word
		gap = " "
	}
	return strings.Join(append(lines, line), "\n")
}
