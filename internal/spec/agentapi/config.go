package agentapi

import (
	"cmp"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Checksums maps the paths of configuration files to checksums of their content.
type Checksums map[string]string

// Config describes kluster's part of a node: its systemd units, the static pod manifests, and the
// configuration of the kubelet, the container runtime and the pod network.
type Config struct {
	Current Checksums
	// Saved is keyed by checkpoint ID.
	Saved map[string]SavedConfig
}

// SavedConfig is a checkpoint's copy of the files, with the swaps that the copy has followed.
type SavedConfig struct {
	Files Checksums
	Swaps []Swap
}

// File is a file that differs from its saved copy.
type File struct {
	Path          string
	Saved, Exists bool
}

// Changed returns the files that differ from a saved copy, or none if the node has no such copy.
func (c Config) Changed(id string) []File {
	saved, exists := c.Saved[id]
	if !exists {
		return nil
	}
	return saved.Files.Compare(c.Current)
}

// Compare returns the files that differ, sorted by path.
func (c Checksums) Compare(current Checksums) []File {
	var changed []File
	for _, file := range sets.List(sets.KeySet(c).Union(sets.KeySet(current))) {
		if c[file] != current[file] {
			changed = append(changed, File{Path: file, Saved: c[file] != "", Exists: current[file] != ""})
		}
	}
	return changed
}

// RepairConfig returns files to their saved copy, and restarts the node's units.
type RepairConfig struct {
	ID    string
	Paths []string
}

// Runtimes names the container runtime and the OCI runtime of a node.
type Runtimes struct{ CRI, OCI string }

// RuntimesOf resolves empty names to the defaults.
func RuntimesOf(runtime, oci string) Runtimes {
	return Runtimes{cmp.Or(runtime, cri.Default), cmp.Or(oci, cri.OCINames()[0])}
}

// Swap is a change of a node's runtimes.
type Swap struct{ From, To Runtimes }

// FollowSwap applies the changes since Before to all saved copies, so that a repair keeps the new runtime.
type FollowSwap struct {
	Swap
	Before Checksums
	// Generated is also from before the swap.
	Generated Generated
	// Images holds the IDs that the node's tags had in the old runtime.
	Images map[string]string
}

// Follows reports whether a saved copy has followed the node from the runtimes that it was saved with
// to the current ones. Older releases swapped without FollowSwap.
func (c Config) Follows(id string, then, now Runtimes) bool {
	saved, exists := c.Saved[id]
	for _, swap := range saved.Swaps {
		if swap.From == then {
			then = swap.To
		}
	}
	return then == now || !exists
}
