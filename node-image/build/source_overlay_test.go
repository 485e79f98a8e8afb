package build

import (
	"fmt"
	"os"
	"strings"
	"testing"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestCorrectFiles(t *testing.T) {
	tests := []struct {
		name        string
		corrections []nodeimage.Correction
		want        string
	}{
		{"two in one file", []nodeimage.Correction{{File: "a.go", Old: "one", New: "1"}, {File: "a.go", Old: "two", New: "2"}}, "1 2 3 3"},
		{"a text that is missing", []nodeimage.Correction{{File: "a.go", Old: "four"}}, `a.go contains "four" 0 times`},
		{"an ambiguous text", []nodeimage.Correction{{File: "a.go", Old: "3"}}, `a.go contains "3" 2 times`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := nodeimage.WriteFiles(dir, map[string][]byte{"a.go": []byte("one two 3 3")}); err != nil {
				t.Fatal(err)
			}

			files, err := correctFiles(dir, tt.corrections)

			if got := fmt.Sprintf("%s, %v", files["a.go"], err); !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestCompiledCRIDockerdIsCorrectedAndMarked(t *testing.T) {
	m := newMachine(t)
	spec := m.spec()
	spec.Runtimes = []string{"cri-dockerd"}

	m.build(spec, t.TempDir())

	compiled, err := os.ReadFile(m.path("overlaid/cmd/server.go"))
	if err != nil || strings.Contains(string(compiled), "/cri/") {
		t.Errorf("got the source %q, %v; want it without the relative URL", compiled, err)
	}
	if got := m.resolve(spec).Program("cri-dockerd").Version; !strings.HasSuffix(got, "+kluster") {
		t.Errorf("got the version %s, want the suffix +kluster", got)
	}
}
