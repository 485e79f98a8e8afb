// Package crossops tests how operations interact on the fake provider: races, crashes, and clusters
// created by earlier releases.
package crossops
