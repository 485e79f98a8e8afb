// Package encode serializes values and escapes text for the formats that kluster writes.
// Marshalling kluster's own types as JSON cannot fail, so no function returns an error.
package encode

import "encoding/json"

// JSON returns v as single-line JSON.
func JSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

// Indented returns v as indented, human-readable JSON.
func Indented(v any) []byte {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic(err)
	}
	return text
}
