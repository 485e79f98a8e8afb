package provider

import (
	"context"
	"sync"
)

// Once returns a function that calls fetch and caches its first successful result. Errors are not
// cached.
func Once[T any](fetch func(context.Context) (T, error)) func(context.Context) (T, error) {
	var mu sync.Mutex
	var result T
	known := false
	return func(ctx context.Context) (T, error) {
		mu.Lock()
		defer mu.Unlock()
		var err error
		if !known {
			result, err = fetch(ctx)
			known = err == nil
		}
		return result, err
	}
}
