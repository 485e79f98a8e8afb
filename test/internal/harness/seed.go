package harness

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"

	"github.com/onsi/ginkgo/v2"
)

// Seed returns the run's only seed. It comes from the environment, because Ginkgo evaluates the entries of
// a top-level table before it parses its flags.
func Seed() uint64 {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("KLUSTER_TEST_SEED"), "1"), 10, 63)
	if err != nil {
		panic(fmt.Sprintf("invalid KLUSTER_TEST_SEED: %v", err))
	}
	return seed
}

// Random returns the random numbers of one matrix. They depend only on the seed and the name, so a spec
// repeats whichever other specs run.
func Random(matrix string) *rand.Rand {
	hash := fnv.New64a()
	hash.Write([]byte(matrix)) // never fails
	return rand.New(rand.NewPCG(Seed(), hash.Sum64()))
}

// Repetitions returns how often to repeat something: in a sampled run, or in one of the whole matrix.
func Repetitions(sampled, whole int) int {
	if os.Getenv("KLUSTER_TEST_MATRIX") == "all" {
		return whole
	}
	return sampled
}

// Sample returns the cases of a matrix that this run has, in their order: count of them, or all.
func Sample[T any](matrix string, count int, cases []T) []T {
	count = min(Repetitions(count, len(cases)), len(cases))
	drawn := Random(matrix).Perm(len(cases))[:count]
	slices.Sort(drawn)

	var sample []T
	for _, i := range drawn {
		sample = append(sample, cases[i])
	}
	return sample
}

// ChangeIf returns the label Change for a case of a table that is a journey, and no label for the others.
func ChangeIf(isJourney bool) ginkgo.Labels {
	if isJourney {
		return Change
	}
	return nil
}
