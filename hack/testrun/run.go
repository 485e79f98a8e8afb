package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// run runs all suites, even if some fail, and prints the times.
func (p plan) run(ctx context.Context) (err error) {
	at, err := createPaths()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, deletePool(ctx, at)) }()

	steps, err := p.testSteps(ctx, at)
	if err != nil {
		return err
	}
	fmt.Println("suites:", strings.Join(namesOf(p.suites), " "))
	for _, s := range p.setupSteps(at) {
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("preparing %s: %w", s.name, err)
		}
	}
	results, runErr := runSteps(ctx, steps)
	return errors.Join(runErr, results.report(os.Stdout, filepath.Join(at.results, "times.tsv")))
}

func createPaths() (paths, error) {
	bin, err := filepath.Abs("bin")
	if err != nil {
		return paths{}, err
	}
	results := filepath.Join(bin, "test-results")
	if err := os.RemoveAll(results); err != nil {
		return paths{}, err
	}
	if err := os.MkdirAll(results, 0o755); err != nil {
		return paths{}, err
	}
	pool, err := os.MkdirTemp("", "kluster-test-pool-")
	return paths{bin: bin, results: results, pool: pool}, err
}

// runSteps runs the steps one at a time, because the suites share the local registry and some check
// all of Docker's containers.
func runSteps(ctx context.Context, steps []step) (results, error) {
	var all results
	var failures []error
	for _, s := range steps {
		if ctx.Err() != nil {
			break
		}
		fmt.Printf("\n=== %s\n", s.name)
		began := time.Now()
		runErr := s.run(ctx)
		if runErr == nil { // after a failure, Ginkgo skips the specs that depend on it
			runErr = checkSkips(s, os.Geteuid() == 0)
		}
		readErr := all.add(s, time.Since(began), runErr == nil)
		if err := errors.Join(runErr, readErr); err != nil {
			failures = append(failures, fmt.Errorf("%s failed: %w", s.name, err))
		}
	}
	return all, errors.Join(failures...)
}

// run runs the step to its end. The command gets Ctrl-C from the terminal and cleans up, and a second
// signal from this process would make Ginkgo skip that.
func (s step) run(ctx context.Context) error {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), s.command[0], s.command[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// deletePool deletes the clusters that the specs have leased.
func deletePool(ctx context.Context, at paths) error {
	entries, err := os.ReadDir(at.pool)
	if err != nil {
		return err
	}
	if len(entries) == 0 { // nothing was leased, and Docker may not be installed
		return os.Remove(at.pool)
	}
	if os.Getenv("KLUSTER_KEEP") == "1" {
		fmt.Printf("to delete the leased clusters: KLUSTER_CACHE=%s kluster pool delete --all\n", at.pool)
		return nil
	}
	fmt.Println("\nDeleting the leased clusters")
	deletion := step{
		command: []string{at.kluster(), "--quiet", "pool", "delete", "--all", "--force"},
		env:     []string{"KLUSTER_CACHE=" + at.pool},
	}
	if err := deletion.run(ctx); err != nil {
		return fmt.Errorf("deleting the pool in %s: %w", at.pool, err)
	}
	return os.RemoveAll(at.pool)
}

// output runs a command and returns its stdout.
func output(ctx context.Context, name string, args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return out, nil
}
