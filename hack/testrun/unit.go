package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// unitPackages returns the packages that may have unit tests. It leaves out a suite that has only specs,
// because linking it takes seconds.
func unitPackages(ctx context.Context) ([]string, error) {
	out, err := output(ctx, "go", "list", "-f={{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}", "./...")
	if err != nil {
		return nil, err
	}

	var packages []string
	for pkg := range strings.FieldsSeq(string(out)) {
		dir := strings.TrimPrefix(pkg, modulePath)
		if filepath.Dir(dir) == "test" {
			count, err := countTests(dir)
			if err != nil {
				return nil, err
			}
			if count == 1 { // the one that runs the specs
				continue
			}
		}
		packages = append(packages, pkg)
	}
	return packages, nil
}

func countTests(dir string) (int, error) {
	source, err := testSource(dir)
	return bytes.Count(source, []byte("\nfunc Test")), err
}

// testSource returns the text of all test files in a directory.
func testSource(dir string) ([]byte, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		all = append(all, source...)
	}
	return all, nil
}

// coverageFile is the profile of the main module, relative to the results.
const coverageFile = "coverage.out"

// reportCoverage follows the lines of "go test", which have each package's share.
func reportCoverage(ctx context.Context, at paths) error {
	profile := filepath.Join(at.results, coverageFile)
	out, err := output(ctx, "go", "tool", "cover", "-func="+profile)
	if err != nil {
		return err
	}
	words := strings.Fields(string(out))
	fmt.Printf("The unit tests cover %s of the statements. To see which: go tool cover -html=%s\n", words[len(words)-1], profile)
	return nil
}
