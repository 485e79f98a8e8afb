package encode

import (
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/pelletier/go-toml/v2"
)

func seed(f *testing.F) {
	f.Helper()
	for _, text := range []string{"", "plain é", `"\`, "a\nb\r\nc\rd\t", "\x00\a\x7f", "\x1b]0;title\a\x1b[2J", "\u009b2J", "\u202egnp", "100% $HOME", "\xff"} {
		f.Add(text)
	}
}

// valid returns text with each invalid byte replaced by U+FFFD.
func valid(text string) string { return string([]rune(text)) }

func FuzzTOML(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, text string) {
		var doc map[string]map[string]string
		err := toml.Unmarshal([]byte("["+TOML(text)+"]\nv = "+TOML(text)+"\n"), &doc)
		if err != nil || len(doc) != 1 || doc[valid(text)]["v"] != valid(text) || doc[valid(text)] == nil {
			t.Errorf("%s reads as %q: %v", TOML(text), doc, err)
		}
	})
}

func FuzzSystemd(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, text string) {
		word := Systemd(text)
		if !IsLine(word) || strings.Contains(strings.ReplaceAll(word, "%%", ""), "%") {
			t.Fatalf("%q has a control character or a specifier", word)
		}
		// systemd uses the same C-style escapes as Go, so strconv can unquote the word.
		if got, err := strconv.Unquote(strings.ReplaceAll(word, "%%", "%")); err != nil || got != valid(text) {
			t.Errorf("%s reads as %q: %v", word, got, err)
		}
	})
}

func FuzzTerminal(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, text string) {
		if got := Terminal(text); strings.ContainsFunc(got, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }) || Terminal(got) != got {
			t.Errorf("%q is not safe to print", got)
		}
		if got := TerminalLine(text); !IsLine(got) || IsLine(text) && got != text {
			t.Errorf("%q became %q", text, got)
		}
	})
}
