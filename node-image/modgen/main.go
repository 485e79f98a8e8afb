// Command modgen pins the Go dependencies of node image components. For each set of modules
// ("graph") in configs/components.yaml, it writes a go.mod and a verified go.sum to
// configs/modules. Run it from the repository root after changing a version:
//
//	go run ./node-image/modgen [GRAPH-VERSION ...]
//
// Without arguments it generates the missing graphs. To add a Kubernetes version, add the output of
// this command to configs/versions.yaml, then run modgen without arguments:
//
//	go run ./node-image/modgen -propose v1.37.3
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	if len(os.Args) == 3 && os.Args[1] == "-propose" {
		err = propose(ctx, os.Stdout, os.Args[2])
	} else {
		err = run(ctx, "configs/modules", os.Args[1:])
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "modgen:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, dir string, want []string) error {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	for _, j := range jobs(c) {
		out := filepath.Join(dir, j.graph.PinName(j.version))
		_, err := os.Stat(filepath.Join(out, "mod"))
		if slices.Contains(want, filepath.Base(out)) || (len(want) == 0 && err != nil) {
			fmt.Fprintln(os.Stderr, out)
			if err := j.generate(ctx, out); err != nil {
				return fmt.Errorf("%s: %w", out, err)
			}
		}
	}
	return nil
}
