// Package encode writes values and text in the formats that kluster produces. Encoding
// kluster's own types as JSON cannot fail, so nothing here returns an error.
package encode

import "encoding/json"

// JSON gives a value on one line.
func JSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

// Indented gives a value for files that people read, too.
func Indented(v any) []byte {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic(err)
	}
	return text
}
