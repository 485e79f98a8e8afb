// Package xslices has the slice functions that the standard library lacks. They do not modify their
// arguments.
package xslices

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Map returns the result of f for each element.
func Map[E, R any](s []E, f func(E) R) (results []R) {
	for _, e := range s {
		results = append(results, f(e))
	}
	return results
}

// FlatMap concatenates the results of f for each element.
func FlatMap[E, R any](s []E, f func(E) []R) []R { return slices.Concat(Map(s, f)...) }

// Filter returns the elements that match, or nil if none does.
func Filter[E any](s []E, match func(E) bool) (matching []E) {
	for _, e := range s {
		if match(e) {
			matching = append(matching, e)
		}
	}
	return matching
}

// Distinct returns the non-zero elements without duplicates, in order of first appearance.
func Distinct[E comparable](s []E) []E {
	var zero E
	seen := map[E]bool{zero: true}
	return Filter(s, func(e E) bool {
		first := !seen[e]
		seen[e] = true
		return first
	})
}

// Find returns the first element that matches.
func Find[E any](s []E, match func(E) bool) (found E, ok bool) {
	if i := slices.IndexFunc(s, match); i >= 0 {
		return s[i], true
	}
	return found, false
}

// Parallel calls f for all elements concurrently. The first error cancels the other calls and is
// returned.
func Parallel[E any](ctx context.Context, s []E, f func(context.Context, E) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, e := range s {
		group.Go(func() error { return f(ctx, e) })
	}
	return group.Wait()
}

// Collect is like Parallel, and returns the results in the order of s.
func Collect[E, R any](ctx context.Context, s []E, f func(context.Context, E) (R, error)) ([]R, error) {
	results := make([]R, len(s))
	group, ctx := errgroup.WithContext(ctx)
	for i, e := range s {
		group.Go(func() (err error) {
			results[i], err = f(ctx, e)
			return err
		})
	}
	return results, group.Wait()
}

// ParallelMap is like Map, but calls f for all elements concurrently.
func ParallelMap[E, R any](s []E, f func(E) R) []R {
	results := make([]R, len(s))
	var calls sync.WaitGroup
	for i, e := range s {
		calls.Go(func() { results[i] = f(e) })
	}
	calls.Wait()
	return results
}
