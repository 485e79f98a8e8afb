package e2erun

import (
	"fmt"
	"go/build"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// tagFlags returns the go command's flags for build tags. Without any, those in GOFLAGS apply.
func tagFlags(tags []string) []string {
	if len(tags) == 0 {
		return nil
	}
	return []string{"-tags=" + strings.Join(tags, ",")}
}

// importDir reads a package with the given build tags. It may be incomplete if there is an error.
func importDir(dir string, tags []string) (*build.Package, error) {
	context := build.Default
	context.BuildTags = tags
	return context.ImportDir(dir, build.IgnoreVendor)
}

func hasTests(pkg *build.Package) bool { return len(pkg.TestGoFiles)+len(pkg.XTestGoFiles) > 0 }

// noTestsError explains why a directory compiled to no test binary, with the tags that would help.
// It returns nil if no build constraint excludes a test file.
func noTestsError(dir string, tags []string) error {
	pkg, _ := importDir(dir, tags) // fails if all files are excluded
	isTest := func(file string) bool { return strings.HasSuffix(file, "_test.go") }
	if hasTests(pkg) || !slices.ContainsFunc(pkg.IgnoredGoFiles, isTest) {
		return nil
	}
	needed := xslices.Filter(pkg.AllTags, func(tag string) bool {
		with, _ := importDir(dir, append(slices.Clone(tags), tag))
		return hasTests(with)
	})
	if len(needed) == 0 { // the constraints need several tags at once
		needed = xslices.Filter(pkg.AllTags, func(tag string) bool { return !slices.Contains(tags, tag) })
	} else {
		needed = needed[:1]
	}
	return usageError(fmt.Errorf("build constraints exclude all test files in %s", dir),
		"add the build tags: --tags "+strings.Join(slices.Concat(tags, needed), ","))
}
