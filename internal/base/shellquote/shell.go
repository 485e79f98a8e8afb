// Package shellquote quotes command lines for a POSIX shell.
package shellquote

import (
	"path"
	"slices"
	"strings"
)

// Join quotes each word and joins them into a command line.
func Join(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}

// plain lists the characters that need no quoting.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./=:,@%+"

// Quote returns text as a single shell word, quoted only if necessary.
func Quote(text string) string {
	if text != "" && strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Summary describes a command line for an error message, without the script that it passes to a shell.
func Summary(args []string) string {
	for i := range len(args) - 2 {
		isShell := slices.Contains([]string{"sh", "bash"}, path.Base(args[i]))
		takesScript := strings.HasPrefix(args[i+1], "-") && strings.HasSuffix(args[i+1], "c")
		if isShell && takesScript && isLong(args[i+2]) {
			return strings.Join(args[:i+2], " ") + " ..."
		}
	}
	return strings.Join(args, " ")
}

// longScript is the length from which a script would hide the rest of a message.
const longScript = 60

func isLong(script string) bool { return len(script) >= longScript || strings.Contains(script, "\n") }
