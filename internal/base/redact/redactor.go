package redact

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// Secret is one entry of a Kubernetes Secret.
type Secret struct{ Key, Value string }

// Redactor hides the values of a cluster's Secrets, and everything that Text hides. It keeps the names
// of the cluster's objects readable. The zero value knows no Secrets.
type Redactor struct {
	hidden sets.Set[string]
	names  sets.Set[string]
	values matcher
	// keywords matches the values by which Text finds other secrets, such as "password".
	keywords matcher
}

var (
	keyword = regexp.MustCompile(`(?i)^(?:password|passphrase|(?:access|secret|client)[-_]?(?:key|secret|token))\s*$`)
	// nameKey matches the keys under which Secrets store names rather than credentials.
	nameKey = regexp.MustCompile(`(?i)(?:name|namespace|user|database|db|host|service|cluster)$`)
	// plainWords matches the values that a name may contain by coincidence, such as "postgres".
	plainWords = regexp.MustCompile(`^[a-z.-]+$`)
)

// New returns a Redactor. names lists the names of objects, in each form in which output shows them.
//
// A value under a key such as "username" is not secret if it is part of a name. Any other value is hidden,
// except that plain words are kept within a longer name.
func New(secrets []Secret, names []string) *Redactor {
	r := &Redactor{hidden: sets.New[string](), names: sets.New(names...)}
	for _, secret := range secrets {
		hasValue := func(name string) bool { return strings.Contains(name, secret.Value) }
		isName := nameKey.MatchString(secret.Key) && slices.ContainsFunc(names, hasValue)
		if !isName {
			r.hidden.Insert(secret.Value)
		}
	}
	var values, keywords []string
	for value := range r.hidden {
		if keyword.MatchString(value) {
			keywords = append(keywords, encodings(value)...)
		} else {
			values = append(values, encodings(value)...)
		}
	}
	kept := matcherOf(names, nil)
	r.values = matcherOf(values, &kept)
	r.keywords = matcherOf(keywords, &kept)
	return r
}

// HidesMoreThan reports whether r hides a value that another Redactor does not.
func (r *Redactor) HidesMoreThan(other *Redactor) bool { return !other.hidden.IsSuperset(r.hidden) }

// Text returns text without secrets.
func (r *Redactor) Text(text []byte) []byte { return r.keywords.replace(Text(r.values.replace(text))) }

// Hide is Text for a string.
func (r *Redactor) Hide(text string) string { return string(r.Text([]byte(text))) }

// Name hides only the values of Secrets, because a file name can look like a token.
func (r *Redactor) Name(name string) string {
	return string(r.keywords.replace(r.values.replace([]byte(name))))
}
