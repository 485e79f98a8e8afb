// Package redact removes secrets from diagnostics before they are shared: private keys, tokens,
// passwords, credentials in URLs (such as proxy URLs) and Secret data.
//
// It recognizes secrets by their format, by the name of their field, or because they were
// registered with Hide or given to New. It cannot detect any other secret.
package redact

import (
	"bytes"
	"regexp"
	"slices"
)

// rule is a pattern to redact and its replacement.
type rule struct {
	what *regexp.Regexp
	with string
}

// named matches the names of fields, flags and variables that hold secrets. Values shorter than 8
// characters, such as "false", are not redacted.
const named = `client-key-data|certificate-?key|[a-z0-9_-]*(?:token|api[-_]?key|access[-_]?key|secret[-_]?key|client[-_]?secret)`

// passwords matches the names of password fields, whose values are redacted regardless of length.
const passwords = `[a-z0-9_-]*(?:password|passwd|passphrase)`

// whole lists the rules that run on the entire text, because their matches may span lines. For
// speed, each regexp runs only if the text contains the fixed string in the hint field.
var whole = []struct {
	hint string
	rule
}{
	// A JWT: two base64-encoded JSON parts and a signature.
	{"eyJ", rule{regexp.MustCompile(`eyJ[A-Za-z0-9_-]{6,}\.eyJ[A-Za-z0-9_-]{6,}\.[A-Za-z0-9_-]*`), "(token)"}},
	{"PRIVATE KEY", rule{regexp.MustCompile(`(?s)-----BEGIN ([A-Z ]*)PRIVATE KEY-----.*?(-----END [A-Z ]*PRIVATE KEY-----|\z)`), "(private key)"}},
	// The tail of a private key whose beginning was truncated.
	{"PRIVATE KEY", rule{regexp.MustCompile(`(?:[^\n]*[A-Za-z0-9+/]{60,}={0,2}\r?\n)*(?:[^\n]*[A-Za-z0-9+/]=*\r?\n)?[^\n]*-----END [A-Z ]*PRIVATE KEY-----`), "(private key)"}},
	// A base64-encoded PEM private key (plain, RSA, EC or ENCRYPTED), as in kubeconfigs and
	// Secrets.
	{"LS0tLS1CRUdJTiB", rule{regexp.MustCompile(`LS0tLS1CRUdJTiB(?:QUklWQVRF|SU0EgUFJJVkFURS|FQyBQUklWQVRF|FTkNSWVBURUQgUFJJVkFURS)[A-Za-z0-9+/=]*`), "(private key)"}},
}

// inLines lists the rules for secrets that span one or two lines. The first line of a match always
// contains a keyword from the words list, ignoring case.
var inLines = []rule{
	{regexp.MustCompile(`(?i)\b(bearer|basic)\s+[A-Za-z0-9+/=._~-]{8,}`), "$1 (credentials)"},
	// YAML and JSON fields, flags, variables and name/value pairs.
	{regexp.MustCompile(`(?i)\b((?:` + named + `)\\?["']?[ \t]*[:=][ \t]*\\?["']?)[A-Za-z0-9+/=._-]{8,}`), "$1(redacted)"},
	{regexp.MustCompile(`(?i)\b((?:` + passwords + `)\\?["']?[ \t]*[:=][ \t]*\\?["']?)[^\s"'\\,;&()]+`), "$1(redacted)"},
	{regexp.MustCompile(`(?i)(\bname\\?["']?:[ \t]*\\?["']?(?:` + named + `|` + passwords + `)\\?["']?,?\s*\\?["']?value\\?["']?:[ \t]*\\?["']?)[^\s"'\\()]+`), "$1(redacted)"},
	// Registry credentials in Docker's config.json.
	{regexp.MustCompile(`(?i)(\\?"auth\\?":[ \t]*\\?")[A-Za-z0-9+/=]{8,}`), "$1(redacted)"},
	// Credentials in a URL. Image references with a digest must not match.
	{regexp.MustCompile(`(?i)(\bhttps?://)[^\s/"'<>\\]+@`), "$1(credentials)@"},
	{regexp.MustCompile(`(?i)(\b[a-z][a-z0-9+.-]*://)[^\s/"'<>\\@:]*:[^\s/"'<>\\]+@`), "$1(credentials)@"},
}

var words = [][]byte{
	[]byte("bearer"), []byte("basic"), []byte("token"), []byte("key-data"), []byte("certificatekey"), []byte("certificate-key"),
	[]byte("apikey"), []byte("api-key"), []byte("api_key"), []byte("accesskey"), []byte("access-key"), []byte("access_key"),
	[]byte("secretkey"), []byte("secret-key"), []byte("secret_key"), []byte("clientsecret"), []byte("client-secret"), []byte("client_secret"),
	[]byte("passw"), []byte("passphrase"), []byte("://"), []byte(`auth"`), []byte(`auth\"`),
}

// Text returns text with its secrets redacted.
func Text(text []byte) []byte {
	text = values(text)
	for _, r := range whole {
		if bytes.Contains(text, []byte(r.hint)) {
			text = r.what.ReplaceAll(text, []byte(r.with))
		}
	}
	return lines(bootstrapTokens(text))
}

// lines applies the inLines rules to text. Because the regular expressions are slow, they run only
// on lines that contain a keyword and on the lines that directly follow them.
func lines(text []byte) []byte {
	var out []byte
	done, from := 0, -1 // text[:done] is already in out; "from" is the next offset to redact
	flush := func(to int) {
		part := text[from:to]
		for _, r := range inLines {
			part = r.what.ReplaceAll(part, []byte(r.with))
		}
		out = append(append(out, text[done:from]...), part...)
		done, from = to, -1
	}
	at, before := 0, false
	for line := range bytes.Lines(text) {
		low := bytes.ToLower(line)
		has := slices.ContainsFunc(words, func(w []byte) bool { return bytes.Contains(low, w) })
		if has && from < 0 {
			from = at
		}
		if !has && !before && from >= 0 {
			flush(at)
		}
		at, before = at+len(line), has
	}
	if from >= 0 {
		flush(at)
	}
	if done == 0 {
		return text
	}
	return append(out, text[done:]...)
}

// A bootstrap token is a 6-character ID, a dot and a 16-character secret.
const (
	tokenID     = 6
	tokenSecret = 16
)

// bootstrapTokens redacts bootstrap tokens that appear as separate words. It skips matches after a
// dash or slash, because those are usually Kubernetes Event names, which look like tokens.
func bootstrapTokens(text []byte) []byte {
	var out []byte
	done := 0
	for at := 0; ; {
		dot := bytes.IndexByte(text[at:], '.')
		if dot < 0 {
			break
		}
		dot += at
		at = dot + 1
		from, to := dot-tokenID, dot+1+tokenSecret
		if from < done || to > len(text) || !alphanumeric(text[from:dot]) || !alphanumeric(text[dot+1:to]) {
			continue
		}
		if from > 0 && !bytes.ContainsRune([]byte(" \t\n\r\"'=,("), rune(text[from-1])) || to < len(text) && wordByte(text[to]) {
			continue
		}
		out = append(append(out, text[done:from]...), "(redacted)"...)
		done, at = to, to
	}
	if done == 0 {
		return text
	}
	return append(out, text[done:]...)
}

func alphanumeric(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') })
}

func wordByte(c byte) bool {
	return c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}
