package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"html"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// shortestValue is the length of the shortest value that a Redactor hides. Shorter ones, such as "true"
	// and "admin", are ordinary words.
	shortestValue = 8
	// shortestLine is the length from which one line of a longer value is hidden by itself.
	shortestLine = 16
	// longestPattern bounds the work for one position. A longer value is found in parts.
	longestPattern = 256
	// startLength is the number of bytes that are hashed at each position.
	startLength = 6
	startBits   = 20
)

// matcher finds any number of patterns in one pass over a text. It ignores white space, quotes,
// backslashes and the framing of container logs, so a value is found even if YAML has folded it, a shell
// has quoted it, or the runtime has split its line. The zero value finds nothing.
type matcher struct {
	patterns [][]byte // sorted
	// starts is indexed by startOf. It rules out nearly all positions.
	starts []bool
	// names matches the names within which plain words are not found.
	names *matcher
}

func matcherOf(patterns []string, names *matcher) matcher {
	v := matcher{starts: make([]bool, 1<<startBits), names: names}
	for _, pattern := range patterns {
		v.add(pattern)
	}
	slices.SortFunc(v.patterns, bytes.Compare)
	v.patterns = slices.CompactFunc(v.patterns, bytes.Equal)
	return v
}

// encodings returns a value with its base64, JSON, URL and HTML encodings, and its long lines.
func encodings(value string) []string {
	all := []string{base64.StdEncoding.EncodeToString([]byte(value))}
	value = strings.TrimSpace(value)
	if len(value) < shortestValue {
		return all
	}
	all = slices.Concat(all, forms(value), insideBase64(value))
	all = append(all, strconv.Quote(value), html.EscapeString(value))
	for line := range strings.Lines(value) {
		line = strings.TrimSpace(line)
		isArmor := strings.HasPrefix(line, "-----") // Text finds other private keys by these lines
		if len(line) >= shortestLine && !isArmor {
			all = append(all, forms(line)...)
		}
	}
	return all
}

// insideBase64 returns what a value looks like in a longer encoded text, such as "user:VALUE". That
// depends on its offset.
func insideBase64(value string) []string {
	var all []string
	for offset := range 3 {
		shifted := append(make([]byte, offset), value...)
		from, to := (offset*8+5)/6, len(shifted)*8/6 // the characters that no neighbor affects
		all = append(all, base64.StdEncoding.EncodeToString(shifted)[from:to])
		all = append(all, base64.URLEncoding.EncodeToString(shifted)[from:to])
	}
	return all
}

func (v *matcher) add(form string) {
	whole := appendSignificant(nil, []byte(form))
	if len(whole) < startLength {
		return
	}
	for from := 0; from < len(whole); from += longestPattern {
		to := min(from+longestPattern, len(whole))
		part := whole[max(0, to-longestPattern):to]
		v.patterns = append(v.patterns, part)
		v.starts[startOf(part)] = true
	}
}

func startOf(text []byte) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	start := uint64(binary.LittleEndian.Uint32(text))<<16 | uint64(binary.LittleEndian.Uint16(text[4:]))
	return start * goldenRatio >> (64 - startBits)
}

var ignored = [256]bool{' ': true, '\t': true, '\r': true, '\n': true, '"': true, '\'': true, '\\': true}

func appendSignificant(to, text []byte) []byte {
	for _, c := range text {
		if !ignored[c] {
			to = append(to, c)
		}
	}
	return to
}

// replace returns text without the patterns. It keeps the number of lines.
func (v *matcher) replace(text []byte) []byte {
	if len(v.patterns) == 0 {
		return text
	}
	var streams [2][]byte
	for line := range bytes.Lines(text) {
		stream, from, to := messageOf(line)
		streams[stream] = appendSignificant(streams[stream], line[from:to])
	}
	secret := [2][]bool{v.find(streams[0]), v.find(streams[1])}
	if !slices.Contains(secret[0], true) && !slices.Contains(secret[1], true) {
		return text
	}
	out := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		stream, from, to := messageOf(line)
		out = append(out, line[:from]...)
		out, secret[stream] = appendRedacted(out, line[from:to], secret[stream])
		out = append(out, line[to:]...)
	}
	return out
}

// find marks the bytes of text that belong to a value.
func (v *matcher) find(text []byte) []bool {
	secret := make([]bool, len(text))
	for at := range len(text) - startLength + 1 {
		if !v.starts[startOf(text[at:])] {
			continue
		}
		rest := text[at:min(len(text), at+longestPattern)]
		length := max(v.longestAt(rest), v.clippedAt(rest))
		if plainWords.Match(rest[:length]) && v.names.surrounds(text, at, at+length) {
			continue
		}
		for i := range length {
			secret[at+i] = true
		}
	}
	return secret
}

// surrounds reports whether text[from:to] is within a longer pattern.
func (v *matcher) surrounds(text []byte, from, to int) bool {
	for at := max(0, to-longestPattern); at <= from; at++ {
		length := v.longestAt(text[at:min(len(text), at+longestPattern)])
		if at+length >= to && length > to-from {
			return true
		}
	}
	return false
}

// longestAt returns the length of the longest pattern that starts text, or 0.
func (v *matcher) longestAt(text []byte) int {
	for len(text) >= startLength {
		i, found := slices.BinarySearchFunc(v.patterns, text, bytes.Compare)
		if found {
			return len(text)
		}
		if i == 0 {
			break
		}
		// A pattern that starts text also starts the one that is sorted just before text.
		before, common := v.patterns[i-1], 0
		for common < len(before) && before[common] == text[common] {
			common++
		}
		text = text[:common]
	}
	return 0
}

// clippedAt returns the length of a pattern that starts text and is cut off by "...", or 0.
func (v *matcher) clippedAt(text []byte) int {
	end := bytes.Index(text, []byte("..."))
	if end < shortestValue {
		return 0
	}
	i, _ := slices.BinarySearchFunc(v.patterns, text[:end], bytes.Compare)
	if i < len(v.patterns) && bytes.HasPrefix(v.patterns[i], text[:end]) {
		return end
	}
	return 0
}

// appendRedacted copies a message. It takes one mark from secret for each significant byte, and returns the rest.
func appendRedacted(out, message []byte, secret []bool) ([]byte, []bool) {
	markerEnd := -1 // -1 outside of a value
	for _, c := range message {
		switch {
		case ignored[c]:
			out = append(out, c)
			continue
		case !secret[0]:
			out = append(out, c)
			markerEnd = -1
		case markerEnd < 0:
			out = append(bytes.TrimRight(out, `\`), "(redacted)"...) // a backslash would escape the marker
			markerEnd = len(out)
		default:
			out = out[:markerEnd]
		}
		secret = secret[1:]
	}
	return out, secret
}

// messageOf returns where a line has the output of a container, in CRI's format ("TIME stdout F TEXT"),
// Docker's or the API's ("TIME TEXT"). Any other line is all message. The stream is 1 for stderr.
func messageOf(line []byte) (stream, from, to int) {
	const dockerStart, dockerEnd = `{"log":"`, `","stream":"`
	streamAt := func(at int) int {
		if bytes.HasPrefix(line[at:], []byte("stderr")) {
			return 1
		}
		return 0
	}
	if bytes.HasPrefix(line, []byte(dockerStart)) {
		if to = bytes.LastIndex(line, []byte(dockerEnd)); to >= len(dockerStart) {
			return streamAt(to + len(dockerEnd)), len(dockerStart), to
		}
	}
	stamp, rest, found := bytes.Cut(line, []byte(" "))
	if !found || new(time.Time).UnmarshalText(stamp) != nil {
		return 0, 0, len(line)
	}
	from = len(stamp) + 1
	for _, tags := range []string{"stdout F ", "stdout P ", "stderr F ", "stderr P "} {
		if bytes.HasPrefix(rest, []byte(tags)) {
			return streamAt(from), from + len(tags), len(line)
		}
	}
	return 0, from, len(line)
}
