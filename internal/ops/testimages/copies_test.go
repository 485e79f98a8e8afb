package testimages

import "testing"

func TestACopyIsToldFromAnotherBuild(t *testing.T) {
	const original = `{"created": "2026-01-01T00:00:00Z", "config": {"Cmd": ["pause"]}, "rootfs": {"type": "layers"}}`
	for _, test := range []struct {
		name, config string
		want         bool
	}{
		{"a copy", `{"config": {"Cmd": ["pause"]}, "created": "2026-01-01T00:00:00Z", "rootfs": {"diff_ids": []}}`, true},
		{"a later build", `{"created": "2026-02-01T00:00:00Z", "config": {"Cmd": ["pause"]}}`, false},
		{"another command", `{"created": "2026-01-01T00:00:00Z", "config": {"Cmd": ["sh"]}}`, false},
		{"no config", `what?`, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := differsOnlyInLayers([]byte(test.config), []byte(original)); got != test.want {
				t.Errorf("got %t, want %t", got, test.want)
			}
		})
	}
}
