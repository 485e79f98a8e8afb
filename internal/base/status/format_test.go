package status

import "testing"

func TestFew(t *testing.T) {
	tests := []struct {
		name  string
		names []string
		want  string
	}{
		{"no names", nil, ""},
		{"at the limit", []string{"a", "b"}, "a, b"},
		{"over the limit", []string{"a", "b", "c", "d", "e"}, "a, b and 3 more"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Few(tt.names, 2); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestSize(t *testing.T) {
	tests := []struct {
		name  string
		bytes int64
		want  string
	}{
		{"bytes", 1023, "1023B"},
		{"kibibytes", 1 << 10, "1KiB"},
		{"mebibytes", 3 << 19, "1.5MiB"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Size(tt.bytes); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
