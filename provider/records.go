package provider

import (
	"context"
	"errors"
)

// ErrConflict means that a record has changed since it was read.
var ErrConflict = errors.New("the record has changed")

// Record is a small document that all clients of an engine can read. It must not hold secrets.
type Record struct {
	// Name is a DNS label.
	Name string
	Data string
	// Version identifies the write that stored the record. It is empty for a new record.
	Version string
}

// Records stores records, with optimistic concurrency. A client that is killed blocks no other.
type Records interface {
	// Records returns all records, sorted by name.
	Records(ctx context.Context) ([]Record, error)
	// PutRecord replaces the record that has r's name and version, or creates it if r has no version.
	// It returns the new version. ErrConflict means that another write came first, or has already
	// replaced this one.
	PutRecord(ctx context.Context, r Record) (version string, err error)
	// RemoveRecord removes the record that has r's name and version. It is not an error if the record
	// is gone or has another version.
	RemoveRecord(ctx context.Context, r Record) error
}
