package wait

import (
	"context"
	"time"
)

// Poll calls the given function repeatedly until it returns true or an error, or until ctx is
// done. On a busy host, it polls less often to leave CPU time for the awaited work.
func Poll(ctx context.Context, every time.Duration, ask func(context.Context) (bool, error)) error {
	for pace := EveryExpensive(every); ; {
		ok, err := ask(ctx)
		switch cause := context.Cause(ctx); {
		case ok && err == nil:
			return nil
		case cause != nil:
			return cause
		case err != nil:
			return err
		}
		if !pace.For(ctx) {
			return context.Cause(ctx)
		}
	}
}
