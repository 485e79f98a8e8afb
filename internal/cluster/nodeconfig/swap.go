package nodeconfig

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/provider"
)

// Runtimes names the container runtime and the OCI runtime of a node.
type Runtimes struct{ CRI, OCI string }

// RuntimesOf resolves empty names to the defaults.
func RuntimesOf(runtime, oci string) Runtimes {
	return Runtimes{cmp.Or(runtime, cri.Default), cmp.Or(oci, cri.OCINames()[0])}
}

// Swap is a change of a node's runtimes.
type Swap struct{ From, To Runtimes }

func (s *State) addSwap(line string) {
	var id string
	var swap Swap
	if _, err := fmt.Sscan(line, &id, &swap.From.CRI, &swap.From.OCI, &swap.To.CRI, &swap.To.OCI); err == nil {
		s.swaps[id] = append(s.swaps[id], swap)
	}
}

// Follows reports whether a saved copy has followed the node from the runtimes that it was saved with
// to the current ones. Older releases swapped without FollowSwap.
func (s State) Follows(id string, saved, current Runtimes) bool {
	for _, swap := range s.swaps[id] {
		if swap.From == saved {
			saved = swap.To
		}
	}
	return saved == current || s.files[id] == nil
}

// FollowSwap applies the changes since the state before a swap to all saved copies, so that Repair keeps
// the new runtime.
func FollowSwap(ctx context.Context, p provider.Provider, n provider.Node, before State, swap Swap) error {
	after, err := Inspect(ctx, p, n)
	if err != nil {
		return err
	}
	changed := compare(before.files[currentID], after.files[currentID])
	for id, saved := range before.files {
		if id == currentID {
			continue
		}
		line := strings.Join([]string{"swapped", id, swap.From.CRI, swap.From.OCI, swap.To.CRI, swap.To.OCI}, " ")
		args := []string{"follow_swap", id, line}
		for _, f := range changed {
			// A swap only edits the kubelet's files, so they may also have changes that a reset must undo.
			hasOtherChanges := saved[f.Path] != "" && saved[f.Path] != before.files[currentID][f.Path]
			if !hasOtherChanges || path.Dir(f.Path) != "/var/lib/kubelet" {
				args = append(args, f.Path)
			} else if err := replaceSocket(ctx, p, n, path.Join(storeDir, id, "root", f.Path), swap); err != nil {
				return err
			}
		}
		if err := call(ctx, p, n, "updating the checkpoints of", args...); err != nil {
			return err
		}
	}
	return nil
}

func replaceSocket(ctx context.Context, p provider.Provider, n provider.Node, file string, swap Swap) error {
	from, err := cri.Get(swap.From.CRI)
	if err != nil {
		return err
	}
	to, err := cri.Get(swap.To.CRI)
	if err != nil {
		return err
	}
	return innode.Run(ctx, p, n, "sed", "-i", "s|"+from.Socket+"|"+to.Socket+"|g", file)
}
