package provider

import (
	"context"
	"sync"
)

// Once remembers the first answer without an error.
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
