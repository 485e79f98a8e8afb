package build

import (
	"bytes"
	"context"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// toCompile returns the number of packages that g needs but the Go build cache lacks, or 0 on
// error. As a side effect, it downloads the required Go modules.
func (s *sourceBuilder) toCompile(ctx context.Context, g *nodeimage.GraphInput, work string, env []string) int {
	var stale nodeimage.Counter
	cmd := s.goCommand(ctx, g, work, env, append([]string{"list", "-deps", "-f", "{{if .Stale}}.{{end}}"}, g.BuildFlags()...))
	cmd.Env = append(cmd.Env, "GOMAXPROCS=16") // downloads at once; the default is one per CPU
	cmd.Stdout = &stale
	if nodeimage.RunCommand(ctx, cmd, moduleProxy) != nil {
		return 0
	}
	return int(stale.N / 2) // go list printed two bytes (".\n") per stale package
}

// packageLog counts the packages that "go build -v" prints, and keeps all other output.
type packageLog struct {
	nodeimage.Tail
	missing, done int
	progress      func(done float64)
	rest          []byte // incomplete last line
}

func (l *packageLog) Write(p []byte) (int, error) {
	lines := bytes.SplitAfter(append(l.rest, p...), []byte("\n"))
	l.rest = bytes.Clone(lines[len(lines)-1])
	for _, line := range lines[:len(lines)-1] {
		if bytes.ContainsAny(line, " :") {
			_, _ = l.Tail.Write(line) // never fails
			continue
		}
		l.done++
		if l.missing > 0 {
			l.progress(float64(l.done) / float64(l.missing))
		}
	}
	return len(p), nil
}

func (l *packageLog) String() string {
	return strings.TrimSpace(l.Tail.String() + "\n" + string(l.rest))
}
