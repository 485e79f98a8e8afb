package e2ecmd

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
)

// maxShards is the number of jobs that a GitHub Actions matrix can have.
const maxShards = 256

// shardFlag is the value of --shard. It sets the variable that it points to.
type shardFlag struct{ to **report.Shard }

func (s shardFlag) String() string {
	if *s.to == nil {
		return ""
	}
	return (*s.to).String()
}

func (shardFlag) Type() string { return "I/N" }

func (s shardFlag) Set(text string) error {
	indexText, countText, _ := strings.Cut(text, "/")
	index, indexErr := strconv.Atoi(indexText)
	count, countErr := strconv.Atoi(countText)
	if indexErr != nil || countErr != nil || index < 1 || index > count || count > maxShards {
		return fmt.Errorf("must be I/N with 1 <= I <= N <= %d, such as 2/4", maxShards)
	}
	*s.to = &report.Shard{Index: index, Count: count}
	return nil
}
