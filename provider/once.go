package provider

import (
	"context"
	"sync"
)

// Once returns a function that calls ask and caches its first successful result. Errors are not
// cached.
func Once[T any](ask func(context.Context) (T, error)) func(context.Context) (T, error) {
	var mu sync.Mutex
	var answer T
	known := false
	return func(ctx context.Context) (T, error) {
		mu.Lock()
		defer mu.Unlock()
		var err error
		if !known {
			answer, err = ask(ctx)
			known = err == nil
		}
		return answer, err
	}
}
