// Package tomlkeys treats a TOML document as a list of settings.
package tomlkeys

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Table is a decoded TOML table or JSON object. It is untyped, because the user may write any setting.
type Table = map[string]any

// Key is the path of a setting, from the top of its document.
type Key []string

// String returns the key in TOML's dotted form.
func (k Key) String() string {
	parts := slices.Clone(k)
	for i, part := range parts {
		if strings.Contains(part, ".") {
			parts[i] = strconv.Quote(part)
		}
	}
	return strings.Join(parts, ".")
}

// Within reports whether k is at or below a table. A "*" in the table's key matches any name. Case is
// ignored, as by Go's TOML decoders.
func (k Key) Within(table Key) bool {
	matches := func(want, name string) bool { return want == "*" || strings.EqualFold(want, name) }
	return len(k) >= len(table) && slices.EqualFunc(table, k[:len(table)], matches)
}

// Setting is a key with its value.
type Setting struct {
	Key   Key
	Value any
}

// Flatten returns the values of a table and of all tables in it, sorted by key. An empty table is a value.
func Flatten(t Table) []Setting {
	var all []Setting
	for _, name := range slices.Sorted(maps.Keys(t)) {
		inner, isTable := t[name].(Table)
		if !isTable || len(inner) == 0 {
			all = append(all, Setting{Key{name}, t[name]})
			continue
		}
		for _, s := range Flatten(inner) {
			all = append(all, Setting{slices.Concat(Key{name}, s.Key), s.Value})
		}
	}
	return all
}

// IsEmptyTable reports whether the setting only opens a table.
func (s Setting) IsEmptyTable() bool {
	table, isTable := s.Value.(Table)
	return isTable && len(table) == 0
}

// IsZero reports whether the value is missing, false, 0, "", or an empty list or table.
func (s Setting) IsZero() bool {
	if list, isList := s.Value.([]any); isList {
		return len(list) == 0
	}
	return s.Value == nil || s.IsEmptyTable() || reflect.ValueOf(s.Value).IsZero()
}

// Put sets a value, unless the key or a table above it already has one.
func Put(t Table, key Key, value any) {
	for _, name := range key[:len(key)-1] {
		if t[name] == nil {
			t[name] = Table{}
		}
		inner, isTable := t[name].(Table)
		if !isTable {
			return
		}
		t = inner
	}
	if last := key[len(key)-1]; t[last] == nil {
		t[last] = value
	}
}
