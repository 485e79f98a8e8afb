// Command quickgo runs a command with GOFLAGS set to use a faster Go compiler, which it builds first
// if needed. Only the Makefile uses it, for node images, tests and linters.
//
// A cold build starts the compiler about 3000 times, and each process touches 250 MB of new memory.
// On virtual machines, faulting in 4 KiB pages takes much of the time. If transparent huge pages are
// set to "madvise", the Go runtime does not request them, so quickgo rebuilds the compiler and
// the linker with a runtime that does. Their output is identical.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: quickgo COMMAND...")
		os.Exit(2)
	}
	if flag, err := compiler(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "note: falling back to the standard Go compiler:", err)
	} else if flag != "" {
		os.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" "+flag)
	}
	program, err := exec.LookPath(os.Args[1])
	if err == nil {
		err = syscall.Exec(program, os.Args[1:], os.Environ())
	}
	fmt.Fprintln(os.Stderr, "error:", err)
	os.Exit(1)
}

// compiler returns the go flag that selects the faster compiler, or "" if that is disabled or would
// not help.
func compiler(ctx context.Context) (string, error) {
	if disabled() || !hasHugePages() {
		return "", nil
	}
	out, err := exec.CommandContext(ctx, "go", "env", "-json", "GOVERSION", "GOROOT").Output()
	if err != nil {
		return "", err
	}
	var env struct{ GOVERSION, GOROOT string }
	if err := json.Unmarshal(out, &env); err != nil {
		return "", err
	}
	steps, err := outputs()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(steps, outputName(env.GOVERSION+env.GOROOT))
	if _, err := os.Stat(dir); err == nil {
		return toolexecFlag(dir), nil
	}
	return toolexecFlag(dir), build(ctx, env.GOROOT, dir)
}

// outputs returns the directory where kluster caches build outputs.
func outputs() (string, error) {
	cache := os.Getenv("KLUSTER_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		cache = filepath.Join(user, "kluster")
	}
	steps := filepath.Join(cache, "steps")
	return steps, os.MkdirAll(steps, 0o755)
}

// build builds the compiler and moves it to dir atomically.
func build(ctx context.Context, root, dir string) error {
	fmt.Fprintln(os.Stderr, "building a faster Go compiler for this host")
	made, err := os.MkdirTemp(filepath.Dir(dir), ".compiler-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(made)
	if err := makeCompiler(root, made, func(args ...string) error { return goRun(ctx, args...) }); err != nil {
		return err
	}
	if err := os.Chmod(made, 0o755); err != nil {
		return err
	}

	err = os.Rename(made, dir)
	if errors.Is(err, fs.ErrExist) {
		return nil // another process has built it meanwhile
	}
	return err
}

func goRun(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=", "GOOS=", "GOARCH=") // the compiler runs on the host, whatever its target
	cmd.Stderr = os.Stderr
	return cmd.Run()
}
