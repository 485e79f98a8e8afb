package clusterconfig

import (
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// TestUTF16File checks UTF-16 with a byte-order mark, which PowerShell's ">" writes.
func TestUTF16File(t *testing.T) {
	for name, order := range map[string]unicode.Endianness{"little": unicode.LittleEndian, "big": unicode.BigEndian} {
		data, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes([]byte(kluster("name: shell\r\n")))
		if err != nil {
			t.Fatal(err)
		}
		c, err := Parse("f", data, Flags{}, testOptions())
		if err != nil || c.Name != "shell" {
			t.Errorf("%s endian: %+v, %v", name, c, err)
		}
	}
}
