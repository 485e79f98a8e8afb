package build

import (
	"slices"
	"testing"
)

func TestPackagesAreCounted(t *testing.T) {
	var told []float64
	l := &packageLog{missing: 4, progress: func(done float64) { told = append(told, done) }}
	for _, text := range []string{"k8s.io/a", "pi\ngolang.org/x/sys\nx.go:1:2: un", "defined: y\nk8s.io/b\n", "exit"} {
		if _, err := l.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if want := []float64{0.25, 0.5, 0.75}; !slices.Equal(told, want) {
		t.Errorf("told %v, want %v", told, want)
	}
	if got, want := l.String(), "x.go:1:2: undefined: y\nexit"; got != want {
		t.Errorf("an error would quote %q, want %q", got, want)
	}
}
