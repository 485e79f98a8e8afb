package redact

import (
	"testing"
)

func TestNamesAndSecrets(t *testing.T) {
	names := []string{"postgres", "postgres-0", "default/postgres", "job-hunter2-x9", "widgets-2"}
	for _, tc := range []struct {
		name       string
		secrets    []Secret
		text, want string
	}{
		{"a user name that is a name", []Secret{{"username", "postgres"}}, "user postgres", "user postgres"},
		{"a namespace", []Secret{{"namespace", "widgets-2"}}, "in widgets-2", "in widgets-2"},
		{"a user name that is not a name", []Secret{{"username", "operator"}}, "as operator", "as (redacted)"},
		{
			"a password that is a name",
			[]Secret{{"password", "postgres"}},
			"postgres-0 of default/postgres got postgres", "postgres-0 of default/postgres got (redacted)",
		},
		{
			"a password that is also the user name",
			[]Secret{{"username", "postgres"}, {"password", "postgres"}},
			"got postgres", "got (redacted)",
		},
		{"an overlap with a name", []Secret{{"password", "postgres-x"}}, "default/postgres-x", "default/(redacted)"},
		{"a password within a name", []Secret{{"password", "hunter2-x9"}}, "job-hunter2-x9", "job-(redacted)"},
		{"a name under an unknown key", []Secret{{"value", "widgets-2"}}, "in widgets-2", "in (redacted)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := New(tc.secrets, names).Hide(tc.text); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestDocumentsStillParse(t *testing.T) {
	const config = "namespace: default\nkind: StatefulSet\nlicenseCode: abc-123\n"
	r := New(passwordsOf(config, "opensesame", "12345678", "hunter2-x9"), []string{"default", "hunter2-x9"})
	for _, tc := range []struct{ name, file, text, want string }{
		{"nothing to hide", "a.yaml", "# a comment\nz: 1\na: 2\n", "# a comment\nz: 1\na: 2\n"},
		{
			"lines of a Secret", "a.yaml", "kind: StatefulSet\nlicenseCode: abc-123\nnamespace: default\n",
			"kind: StatefulSet\nlicenseCode: (redacted)\nnamespace: default\n",
		},
		{"several documents", "a.yaml", "a: opensesame\n---\nb: 1\n", "a: (redacted)\n---\nb: 1\n"},
		{"a key", "a.yaml", "opensesame: a\n", "(redacted): a\n"},
		{"a list", "a.yaml", "- opensesame\n- 9007199254740993\n", "- (redacted)\n- 9007199254740993\n"},
		{"a name that is not an object's", "a.yaml", "name: opensesame\n", "name: (redacted)\n"},
		{"a password as an object's name", "a.yaml", "name: hunter2-x9\n", "name: (redacted)\n"},
		{"a field named like a secret", "a.yaml", "password: unknown\n", "password: (redacted)\n"},
		{"a number", "a.json", `{"pin": 12345678}`, "{\n  \"pin\": \"(redacted)\"\n}\n"},
		{
			"an audit log", "audit.log", "cut opensesame\n" + `{"namespace":"default","uri":"/opensesame"}` + "\n",
			"cut (redacted)\n" + `{"namespace":"default","uri":"/(redacted)"}` + "\n",
		},
		{"a document that does not parse", "a.json", `{"a": "opensesame`, `{"a": "(redacted)`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := string(r.File(tc.file, []byte(tc.text))); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
