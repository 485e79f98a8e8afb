package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"sync"
)

// shortest is the minimum length of a value to redact. Shorter values occur inside ordinary words,
// so redacting them would make the text unreadable.
const shortest = 4

var (
	hiddenMu sync.RWMutex
	hidden   [][]byte // longest first, so that no value is only partly redacted
)

// Hide registers secret values, so that later calls to Text redact them. Their JSON, URL and base64
// encodings are redacted too. Values shorter than four bytes are ignored.
func Hide(values ...string) {
	hiddenMu.Lock()
	defer hiddenMu.Unlock()
	for _, v := range values {
		if len(v) < shortest {
			continue
		}
		for _, form := range forms(v) {
			if !slices.ContainsFunc(hidden, func(h []byte) bool { return string(h) == form }) {
				hidden = append(hidden, []byte(form))
			}
		}
	}
	slices.SortStableFunc(hidden, func(a, b []byte) int { return len(b) - len(a) })
}

// forms returns the encodings in which a value may appear.
func forms(value string) []string {
	all := []string{value, url.QueryEscape(value), url.PathEscape(value), base64.StdEncoding.EncodeToString([]byte(value))}
	if text, err := json.Marshal(value); err == nil {
		all = append(all, string(text[1:len(text)-1]))
	}
	return all
}

// values redacts the values registered with Hide.
func values(text []byte) []byte {
	hiddenMu.RLock()
	defer hiddenMu.RUnlock()
	for _, v := range hidden {
		if bytes.Contains(text, v) {
			text = bytes.ReplaceAll(text, v, []byte("(redacted)"))
		}
	}
	return text
}
