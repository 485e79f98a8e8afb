// Package lists has the slice functions that the standard library lacks. They do not modify their
// arguments, and they return nil for an empty result.
package lists

import "slices"

// Map returns the result of f for each element.
func Map[T, U any](list []T, f func(T) U) []U {
	var out []U
	for _, v := range list {
		out = append(out, f(v))
	}
	return out
}

// FlatMap concatenates the results of f for each element.
func FlatMap[T, U any](list []T, f func(T) []U) []U { return slices.Concat(Map(list, f)...) }

// Filter returns the elements for which keep returns true.
func Filter[T any](list []T, keep func(T) bool) []T {
	var out []T
	for _, v := range list {
		if keep(v) {
			out = append(out, v)
		}
	}
	return out
}

// Distinct returns the non-zero elements without duplicates, in order of first appearance.
func Distinct[T comparable](list []T) []T {
	var zero T
	seen := map[T]bool{zero: true}
	return Filter(list, func(v T) bool {
		first := !seen[v]
		seen[v] = true
		return first
	})
}
