package plan

import (
	"fmt"
	"io/fs"
	"os"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func packageSuite(dir string) (Suite, error) {
	usage := func(format string, args ...any) (Suite, error) {
		return Suite{}, failure.New(fmt.Sprintf("suite %s: ", dir)+fmt.Sprintf(format, args...), failure.Exit(failure.CodeUsage),
			failure.Hint("pass the directory of a Go package that has Ginkgo specs in _test.go files"))
	}
	info, err := os.Stat(dir)
	switch {
	case os.IsNotExist(err):
		return usage("no such directory")
	case err != nil:
		return usage("%v", err)
	case !info.IsDir():
		return usage("not a directory")
	}
	if tests, _ := fs.Glob(os.DirFS(dir), "*_test.go"); len(tests) == 0 {
		return usage("the directory has no _test.go files")
	}
	return Suite{
		Name: dir, Description: "the specs in " + dir, Program: Package,
		Packages: []string{dir}, Nodes: 1,
	}, nil
}
