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

  unit       run the unit tests, without the race detector
  gate       run the linters, the unit tests and the specs labeled "gate"
  all        run every suite
  affected   run the linters, the unit tests and the suites that the changes since -base affect
  suite      run the suites in -name
  limits     enforce the time limits of the specs labeled "timed", in all suites or those in -name
  list       print the names of the suites that have long tests
`

var (
	nameFlag   = flag.String("name", "", "suite `names`, separated by spaces or commas")
	labelsFlag = flag.String("labels", "", "Ginkgo label `filter` (default: !long for all and affected, !bench for suite)")
	baseFlag   = flag.String("base", "", "the `commit` that affected compares with (default: origin/main, or HEAD without it)")
	shardFlag  = flag.String("shard", "1/1", "run only this `part` of the suites")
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
	if command == "list" {
		return listLong()
	}
	p, err := planOf(ctx, command)
	if err != nil {
		return err
	}
	if *labelsFlag != "" {
		p.labels = *labelsFlag
	}
	p.testFlags = testFlags
	p.suites, err = shard(p.suites, *shardFlag)
	if err != nil {
		return err
	}
	return p.run(ctx)
}

func planOf(ctx context.Context, command string) (plan, error) {
	switch command {
	case "unit":
		return unitPlan()
	case "gate":
		return gatePlan()
	case "all":
		return allPlan(), nil
	case "affected":
		changed, err := changedFiles(ctx, *baseFlag)
		if err != nil {
			return plan{}, err
		}
		return affectedPlan(changed)
	case "suite":
		return suitePlan(*nameFlag)
	case "limits":
		return limitsPlan(*nameFlag)
	}
	return plan{}, errors.New("unknown command " + command + "\n" + usage)
}

// listLong prints the matrix of the scheduled workflow.
func listLong() error {
	for _, s := range suites {
		labeled, err := s.hasLabel("Long")
		if err != nil {
			return err
		}
		if labeled || s.byNameOnly {
			fmt.Println(s.name)
		}
	}
	return nil
}
