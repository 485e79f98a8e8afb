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

	fmt.Printf("suites: %s\nseed: %d\n", strings.Join(namesOf(p.suites), " "), p.seed)
	began := time.Now()
	for _, s := range p.setupSteps(at) {
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("preparing %s: %w", s.name, err)
		}
	}
	all, runErr := p.runSuites(ctx, func(s suite) ([]step, error) { return p.stepsOf(ctx, s, at) })
	return errors.Join(p.report(ctx, all, time.Since(began), at), runErr)
}

func (p plan) report(ctx context.Context, all results, took time.Duration, at paths) error {
	if err := all.report(os.Stdout, filepath.Join(at.results, "times.tsv")); err != nil {
		return err
	}
	if p.reportsCoverage {
		return reportCoverage(ctx, at)
	}
	if p.level == nil || p.isFiltered() || p.matrix != "" {
		return nil
	}
	p.reportBudget(os.Stdout, took.Minutes())
	return all.measured(p.level).write(measuredFile)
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

// runSuites runs one suite at a time, because they share the local registry and some check all of
// Docker's containers.
func (p plan) runSuites(ctx context.Context, stepsOf func(suite) ([]step, error)) (results, error) {
	var all results
	var failures []error
	for _, s := range p.suites {
		if ctx.Err() != nil {
			break
		}
		steps, err := stepsOf(s)
		if err != nil {
			return all, err
		}

		fmt.Printf("\n=== %s\n", s.name)
		began := time.Now()
		earlierTests := len(all.tests)
		for _, st := range steps {
			err = errors.Join(err, st.runTests(ctx, p.testsRunAsRoot()), all.addTests(st))
		}
		if err == nil && p.level == change && !p.isFiltered() {
			err = checkJourneys(s.name, all.tests[earlierTests:])
		}
		all.addSuite(s, time.Since(began), err)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s failed: %w\nto repeat it: %s", s.name, err, p.repeatCommand(s)))
		}
	}
	return all, errors.Join(failures...)
}

func (p plan) testsRunAsRoot() bool {
	if p.engine == "vm" {
		return os.Getenv("VM_USER") == "root"
	}
	return os.Geteuid() == 0
}

func (s step) runTests(ctx context.Context, asRoot bool) error {
	if err := s.run(ctx); err != nil {
		return err // Ginkgo then skips the specs that depend on the failed one
	}
	return checkSkips(s, asRoot)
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
