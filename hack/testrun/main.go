package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
)

const usage = `usage: testrun [FLAGS] COMMAND [TEST FLAGS]

  gate, change, release   run a level, or its suites in -name
  unit                    run the unit tests, without the race detector
  coverage                like unit, and report the statements that they cover
  suite                   run the suites in -name, with the specs of all levels and of none
  limits                  enforce the time limits of the specs labeled "timed", in all suites or those in -name
  record                  store the minutes of the last run of a level
  shards                  print the shards of the release level
  by-name                 print the suites that have tests outside the levels
`

var (
	nameFlag   = flag.String("name", "", "suite `names`, separated by spaces or commas")
	labelsFlag = flag.String("labels", "", "Ginkgo label `filter` that the specs must also match")
	shardFlag  = flag.String("shard", "1/1", "run only this `part` of a level")
	seedFlag   = flag.Uint64("seed", 1, "`number` that samples the matrices")
	matrixFlag = flag.String("matrix", "", `"all" runs every case of the matrices`)
	engineFlag = flag.String("engine", "", "`name` of the container engine that the caller has started: docker29 or vm")
	dryRunFlag = flag.Bool("dry-run", false, "list a level's shards and their minutes, and run nothing")
)

func main() {
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage+"\n")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := execute(ctx, flag.Arg(0), flag.Args()[1:])
	interrupted := ctx.Err() != nil
	stop()
	if interrupted {
		os.Exit(130)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func execute(ctx context.Context, command string, testFlags []string) error {
	switch command {
	case "record":
		return recordMinutes(measuredFile, storedFile)
	case "shards":
		return listShards()
	case "by-name":
		return listByName()
	}
	if *matrixFlag != "" && *matrixFlag != "all" {
		return fmt.Errorf(`invalid MATRIX %q: must be "all" or empty`, *matrixFlag)
	}

	p, err := planOf(command)
	if err != nil {
		return err
	}
	p.selection = selection{labels: *labelsFlag, seed: *seedFlag, matrix: *matrixFlag, engine: *engineFlag, testFlags: testFlags}
	if *dryRunFlag {
		return p.describe(os.Stdout)
	}
	return p.run(ctx)
}

func planOf(command string) (plan, error) {
	for _, l := range levels {
		if l.name == command {
			return levelPlan(l, *nameFlag, *shardFlag)
		}
	}
	switch command {
	case "unit":
		return unitPlan(), nil
	case "coverage":
		p := unitPlan()
		p.reportsCoverage = true
		return p, nil
	case "suite":
		return suitePlan(*nameFlag)
	case "limits":
		return limitsPlan(*nameFlag)
	}
	return plan{}, errors.New("unknown command " + command + "\n" + usage)
}

// listShards prints the matrix of the workflow's release level.
func listShards() error {
	p, err := levelPlan(release, "", "1/1")
	if err != nil {
		return err
	}
	count := len(p.fittingShards())
	for i := range count {
		fmt.Printf("%d/%d\n", i+1, count)
	}
	return nil
}

// listByName prints the matrix of the scheduled workflow.
func listByName() error {
	for _, s := range suites {
		labeled, err := s.hasLabel("ByName")
		if err != nil {
			return err
		}
		if labeled || s.level == nil {
			fmt.Println(s.name)
		}
	}
	return nil
}
