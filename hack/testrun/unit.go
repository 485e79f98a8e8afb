package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var specPackage = regexp.MustCompile(`/test/[^/]+$`)

// slowWithRace lists the concurrent packages whose tests take over a minute with the race detector.
// In "make test-affected", they run without it, and only the listed tests run again with it.
var slowWithRace = map[string][]string{
	"internal/cli":        nil, // the operations that it calls have their own tests
	"internal/ops/create": {"TestFailedCreateExportsLogs", "TestOlderKubelets", "TestTwoCreatesOfOneName"},
	"internal/ops/node":   {"TestControlPlaneIsRemoved", "TestControlPlanesAreAdded", "TestWorkersAreAdded"},
	"node-image/build":    {"TestBuildIsDeterministic", "TestEveryUpstreamComponentIsDownloadable"},
}

// raceSample returns the arguments of "go test" that select the tests in slowWithRace.
func raceSample() []string {
	var packages, tests []string
	for _, dir := range slices.Sorted(maps.Keys(slowWithRace)) {
		if len(slowWithRace[dir]) > 0 {
			packages = append(packages, "./"+dir)
			tests = append(tests, slowWithRace[dir]...)
		}
	}
	return append(packages, "-run=^("+strings.Join(tests, "|")+")$")
}

// unitPackages returns the packages that have unit tests, split by whether they start goroutines.
func unitPackages(ctx context.Context) (concurrent, sequential []string, err error) {
	out, err := output(ctx, "go", "list", "-json=ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles", "./...")
	if err != nil {
		return nil, nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(out))
	for decoder.More() {
		var p struct {
			ImportPath, Dir                    string
			GoFiles, TestGoFiles, XTestGoFiles []string
		}
		if err := decoder.Decode(&p); err != nil {
			return nil, nil, fmt.Errorf("reading the output of go list: %w", err)
		}
		if len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 || specPackage.MatchString(p.ImportPath) {
			continue
		}
		starts, err := startsGoroutines(p.Dir, p.GoFiles)
		if err != nil {
			return nil, nil, err
		}
		_, slow := slowWithRace[strings.TrimPrefix(p.ImportPath, modulePath)]
		if starts && !slow {
			concurrent = append(concurrent, p.ImportPath)
		} else {
			sequential = append(sequential, p.ImportPath)
		}
	}
	return concurrent, sequential, nil
}

// startsGoroutines reports whether any of the files has a go statement, or calls a method Go, as
// errgroup.Group and sync.WaitGroup have.
func startsGoroutines(dir string, files []string) (bool, error) {
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return false, err
		}
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.GoStmt:
				return true, nil
			case *ast.CallExpr:
				if method, ok := node.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Go" {
					return true, nil
				}
			}
		}
	}
	return false, nil
}
