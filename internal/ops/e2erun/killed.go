package e2erun

import "sync"

// warnIfKilled watches Options.Kill until stop is called. If the run is killed, it prints how to
// delete the temporary cluster, because kluster may exit before it has cleaned up.
func warnIfKilled(runs *Runner, opt Options, cluster string) (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		select {
		case <-opt.Kill:
			runs.Reporter.Note("temporary cluster %q may be left behind; to delete it, run: kluster delete %s", cluster, cluster)
		case <-done:
		}
	})
	return func() {
		close(done)
		group.Wait()
	}
}
