package main

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
)

// changedFiles returns the files that differ from the point where HEAD left base, including
// uncommitted and untracked ones.
func changedFiles(ctx context.Context, base string) ([]string, error) {
	if base == "" {
		base = defaultBase(ctx)
	}
	// Without renames, a moved file counts for both of its directories.
	changed, err := output(ctx, "git", "diff", "-z", "--name-only", "--no-renames", "--merge-base", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output(ctx, "git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	files := splitNUL(append(changed, untracked...))
	fmt.Printf("files changed since %s: %d\n", base, len(files))
	return files, nil
}

func defaultBase(ctx context.Context) string {
	if _, err := output(ctx, "git", "rev-parse", "--verify", "origin/main"); err != nil {
		return "HEAD"
	}
	return "origin/main"
}

func splitNUL(list []byte) []string {
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 })
}

// affectedSuites returns the names of the suites that changes to the files affect.
func affectedSuites(files []string) ([]string, error) {
	var names []string
	for _, file := range files {
		found, ok := suitesOf(file)
		if !ok {
			return nil, fmt.Errorf("directory %s has no row in hack/testrun/directories.go", path.Dir(file))
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// suitesOf returns the suites in the most specific row for a file.
func suitesOf(file string) (names []string, ok bool) {
	if rest, ok := strings.CutPrefix(file, "test/"); ok {
		name, _, _ := strings.Cut(rest, "/")
		if slices.Contains(namesOf(suites), name) {
			return []string{name}, true
		}
	}
	dir := path.Dir(file)
	patterns := []string{file, dir}
	for parent := dir; parent != "."; parent = path.Dir(parent) {
		patterns = append(patterns, parent+"/...")
	}
	for _, pattern := range patterns {
		if row, ok := directories[pattern]; ok {
			return strings.Fields(row), true
		}
	}
	return nil, false
}
