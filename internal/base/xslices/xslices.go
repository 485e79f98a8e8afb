// Package xslices has the slice functions that the standard library lacks.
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

// Filter returns a new slice with the elements that match.
func Filter[E any](s []E, match func(E) bool) []E {
	return slices.DeleteFunc(slices.Clone(s), func(e E) bool { return !match(e) })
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
