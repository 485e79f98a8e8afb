package e2ecmd

import (
	"os"
	"os/exec"
	"strings"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
)

// resolveTestBinary interprets --test-binary. A path that exists wins over a version.
func (o *e2eRunOptions) resolveTestBinary(a *app) error {
	if o.testBinary == "" {
		return nil
	}
	path := absolute(o.testBinary)
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		o.TestBinary = e2erun.TestBinary{Checkout: path}
	case err == nil:
		if _, err := exec.LookPath(path); err != nil {
			return command.BadInput("--test-binary: %s is not executable; run: chmod +x %[1]s", o.testBinary)
		}
		o.TestBinary = e2erun.TestBinary{File: path}
	case isPath(o.testBinary):
		return command.BadInput("--test-binary: %w", err)
	default:
		version, err := a.ResolveVersion(o.testBinary)
		if err != nil {
			return command.BadInput("--test-binary: no such file or directory, and %w", err)
		}
		o.TestBinary = e2erun.TestBinary{Version: version}
	}
	o.given["test-binary"] = []string{o.TestBinary.String()} // "stable" may be another version when the run is resumed
	return nil
}

// isPath reports whether a value cannot be a Kubernetes version.
func isPath(value string) bool {
	return strings.HasSuffix(value, ".test") || strings.ContainsAny(strings.TrimPrefix(value, "ci/"), `/\`)
}
