//go:build lint

package archtest

import (
	"errors"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// goFile matches a code block that is a whole file. The other blocks are lines to add to the reader's files.
	goFile = regexp.MustCompile("(?ms)^```go\n((?://[^\n]*\n|\n)*package .*?)^```$")

	// readersModule matches the imports that only the reader's project has. The ecosystem suite compiles the
	// examples in such a project.
	readersModule = regexp.MustCompile(`^could not import (example\.com|sigs\.k8s\.io/controller-runtime)/`)
)

func TestGoExamplesOfTheManualCompile(t *testing.T) {
	found := 0
	for _, page := range findPages(t, "*.md", "docs/*.md") {
		text, err := fs.ReadFile(repository, page)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range goFile.FindAllSubmatch(text, -1) {
			found++
			if err := typeCheck(t, block[1]); err != nil {
				t.Errorf("an example in %s does not compile:\n%v", page, err)
			}
		}
	}
	if found == 0 {
		t.Error("the manual has no Go example")
	}
}

func TestGoExamplesNoticeARemovedName(t *testing.T) {
	const source = `package example
import "` + module + `/klustertest/v2"
var _ = klustertest.Options{Removed: true}`

	if err := typeCheck(t, []byte(source)); err == nil || !strings.Contains(err.Error(), "unknown field Removed") {
		t.Errorf("got %v, want an error about the field", err)
	}
}

func typeCheck(t *testing.T, source []byte) error {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "example.go", source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	var problems []error
	config := types.Config{
		Importer: importer.ForCompiler(files, "gc", func(pkg string) (io.ReadCloser, error) { return openCompiled(t, pkg) }),
		Error: func(err error) {
			if problem, _ := errors.AsType[types.Error](err); !readersModule.MatchString(problem.Msg) {
				problems = append(problems, err)
			}
		},
	}
	_, _ = config.Check("example", files, []*ast.File{file}, nil) // Error has seen every problem
	return errors.Join(problems...)
}

// openCompiled compiles a package in the module that has it, and opens the result.
func openCompiled(t *testing.T, pkg string) (io.ReadCloser, error) {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", pkg)
	list.Dir = root
	if dir, isOurs := strings.CutPrefix(pkg, module); isOurs {
		list.Dir = filepath.Join(root, dir)
	}
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	return os.Open(strings.TrimSpace(string(out)))
}
