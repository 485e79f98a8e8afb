package redact

import (
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

func passwordsOf(values ...string) []Secret {
	return xslices.Map(values, func(value string) Secret { return Secret{"password", value} })
}

func TestValues(t *testing.T) {
	v := New(passwordsOf(
		"admin", "opensesame\n", "opensesame-twice", "twice-over", `it's "a" <b>`, "one\ntwo\nthe-third-is-longer",
	), nil)
	for _, tc := range []struct{ name, text, want string }{
		{"a short value", "admin is YWRtaW4=", "admin is (redacted)"},
		{"without its newline", `a "opensesame" b`, `a "(redacted)" b`},
		{"the longer of two", "opensesame-twice opensesame-z", "(redacted)-z"},
		{"overlapping", "=opensesame-twice-over=", "=(redacted)="},
		{"inside base64", "dTpvcGVuc2VzYW1l", "dTp(redacted)"},
		{"quoted by a shell", `+ run 'it'\''s "a" <b>' x`, "+ run '(redacted)' x"},
		{"in JSON in JSON", `"{\"k\":\"it's \\\"a\\\" \\u003cb\\u003e\"}"`, `"{\"k\":\"(redacted)\"}"`},
		{"in YAML", "k: |\n  one\n  two\n  the-third-is-longer\n", "k: |\n  (redacted)\n  (redacted)\n  (redacted)\n"},
		{"one long line", "two, the-third-is-longer", "two, (redacted)"},
		{"clipped", "got opensesam...", "got (redacted)..."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := v.Hide(tc.text); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestValuesLeaveTheMarksOfOtherSecrets(t *testing.T) {
	key := func(body string) string {
		return "-----BEGIN PRIVATE KEY-----\n" + body + "\n-----END PRIVATE KEY-----"
	}
	v := New(passwordsOf(key("known"), "password"), nil)
	got := string(v.Text([]byte(key("unknown") + "\npassword=unknown")))
	if want := "(private key)\n(redacted)=(redacted)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
