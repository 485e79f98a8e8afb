package e2e

import "sync"

// warnIfKilled arranges for a notice to be printed if the run is killed. The notice explains how to
// delete the temporary cluster, as the process may exit before cleanup. Call stop to cancel it.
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
