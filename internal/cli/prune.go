package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
)

// pruneAfter is how long unused cache entries are kept.
const pruneAfter = 14 * 24 * time.Hour

type pruneOptions struct {
	all, dryRun, yes bool
	output           command.Choice
}

const pruneLong = `Remove data that no cluster uses:

  - node images that this version of kluster would not reuse
  - leftovers of killed builds
  - images unpacked by snapshot restores
  - cache entries and logs of failed creates that have not been used for 14 days

The command lists the items and asks for confirmation. Snapshots are never removed.

--all also removes unused current node images, the whole cache and everything from
"kluster bundle load". These must be built or loaded again when they are needed.

The command fails while a build, create or test run is using the cache.`

func newPruneCmd(a *app) *cobra.Command {
	opts := &pruneOptions{}
	cmd := &cobra.Command{
		Use:     "prune",
		Short:   "Remove unused node images and build caches",
		Long:    pruneLong,
		Example: "  kluster prune --dry-run\n  kluster prune\n  kluster prune --all --yes",
		Args:    command.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return runPrune(cmd.Context(), a, opts) },
	}
	f := cmd.Flags()
	f.BoolVar(&opts.all, "all", false, "remove everything that no cluster uses")
	f.BoolVar(&opts.dryRun, "dry-run", false, "only show what would be removed")
	f.BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	command.AddOutput(cmd, &opts.output, command.FormatText)
	return cmd
}

func runPrune(ctx context.Context, a *app, opts *pruneOptions) error {
	if !opts.dryRun && !opts.yes && a.Terminal() == nil {
		return failure.New("cannot ask for confirmation: standard input is not a terminal", failure.Exit(failure.CodeUsage),
			failure.Hint("add --yes, or --dry-run to see what would be removed"))
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	prune := cleanup.PruneOptions{Unused: pruneAfter, DryRun: true}
	if opts.all {
		prune.Unused = 0
	}
	if !opts.yes || opts.dryRun {
		done := a.Reporter().Start("Finding unused data", 0)
		found, err := cleanup.Prune(ctx, env, prune)
		done(err)
		if err != nil || opts.dryRun || len(found.Items) == 0 {
			return printPruned(a, opts.output.Value, found, err)
		}
		a.Close()
		if err := confirm(ctx, a, found); err != nil {
			return err
		}
		a.Begin(ctx)
	}
	prune.DryRun = false
	done := a.Reporter().Start("Pruning", 0)
	pruned, err := cleanup.Prune(ctx, env, prune)
	done(err)
	return printPruned(a, opts.output.Value, pruned, err)
}

// confirm lists the items to remove, and returns an error unless the user answers yes.
func confirm(ctx context.Context, a *app, found *cleanup.Pruned) error {
	fmt.Fprint(a.Streams.Err, prunedText(found), "remove these? [y/N] ")
	answers := make(chan string, 1)
	go func() { // blocks until the process exits if there is no input
		line, _ := bufio.NewReader(a.Streams.In).ReadString('\n') // a read error counts as "no"
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
		return failure.New("nothing was removed")
	}
}

// printPruned prints the removed items, even if pruning failed partway.
func printPruned(a *app, format string, p *cleanup.Pruned, err error) error {
	a.Close()
	if p == nil || err != nil && len(p.Items) == 0 {
		return err
	}
	if command.IsData(format) {
		return errors.Join(err, command.PrintData(a.Streams.Out, format, p))
	}
	_, printErr := io.WriteString(a.Streams.Out, prunedText(p))
	return errors.Join(err, printErr)
}

// prunedText returns the prune report. It has a line for each node image, a line for each other
// kind of item, and a total.
func prunedText(p *cleanup.Pruned) string {
	type sum struct {
		items int
		bytes int64
	}
	var text strings.Builder
	var kinds []string
	sums := map[string]*sum{}
	for _, item := range p.Items {
		if item.Kind == cleanup.PrunedImage {
			fmt.Fprintf(&text, "%s %s (%s, including shared layers)\n", item.Kind, item.Name, status.Size(item.Bytes))
			continue
		}
		if sums[item.Kind] == nil {
			sums[item.Kind] = &sum{}
			kinds = append(kinds, item.Kind)
		}
		sums[item.Kind].items++
		sums[item.Kind].bytes += item.Bytes
	}
	for _, kind := range kinds {
		fmt.Fprintf(&text, "%s: %d (%s)\n", kind, sums[kind].items, status.Size(sums[kind].bytes))
	}
	verb := "freed"
	if p.DryRun {
		verb = "would free"
	}
	fmt.Fprintf(&text, "%s: %s of cache, plus any image layers that are not shared\n", verb, status.Size(p.CacheBytes))
	return text.String()
}
