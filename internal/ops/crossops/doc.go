// Package crossops uses the fake provider to test cluster commands that race with each other, crash
// midway, or run on clusters created by earlier releases.
package crossops
