package e2e

import "sync"

// warnIfKilled prints how to delete a temporary cluster if the run is killed, because the process
// may exit before it can clean up. Call stop to cancel the notice.
func (r *run) warnIfKilled(cluster string) (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		select {
		case <-r.opt.Kill:
			r.Reporter.Note("temporary cluster %q may be left behind; to delete it, run: kluster delete %s", cluster, cluster)
		case <-done:
		}
	})
	return func() {
		close(done)
		group.Wait()
	}
}
