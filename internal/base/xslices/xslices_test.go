package xslices

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func isEven(n int) bool { return n%2 == 0 }

func TestOrderIsKeptAndInputIsUnchanged(t *testing.T) {
	in := []int{1, 2, 3, 4}
	if got := Filter(in, isEven); !slices.Equal(got, []int{2, 4}) || !slices.Equal(in, []int{1, 2, 3, 4}) {
		t.Errorf("Filter returned %v and left %v", got, in)
	}
	for _, got := range [][]string{Map(in, strconv.Itoa), ParallelMap(in, strconv.Itoa)} {
		if !slices.Equal(got, []string{"1", "2", "3", "4"}) {
			t.Errorf("mapped to %q", got)
		}
	}
	if got, ok := Find(in, isEven); got != 2 || !ok {
		t.Errorf("Find returned %d, %t", got, ok)
	}
	if got, ok := Find(in[:1], isEven); got != 0 || ok {
		t.Errorf("Find without a match returned %d, %t", got, ok)
	}
}

func TestParallelCancelsAfterAnError(t *testing.T) {
	broken := errors.New("broken")
	err := Parallel(t.Context(), []int{1, 2}, func(ctx context.Context, n int) error {
		if isEven(n) {
			return broken
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
}

func TestEmptyResultsAreNil(t *testing.T) {
	in := []string{"b a", "", "c", "b a"}
	for name, test := range map[string]struct{ got, want []string }{
		"Map":            {Map(in, strings.ToUpper), []string{"B A", "", "C", "B A"}},
		"FlatMap":        {FlatMap(in, strings.Fields), []string{"b", "a", "c", "b", "a"}},
		"Filter":         {Filter(in, func(s string) bool { return len(s) > 1 }), []string{"b a", "b a"}},
		"Distinct":       {Distinct(in), []string{"b a", "c"}},
		"empty Map":      {Map([]string{}, strings.ToUpper), nil},
		"empty FlatMap":  {FlatMap([]string{""}, strings.Fields), nil},
		"empty Distinct": {Distinct([]string{""}), nil},
		"input":          {in, []string{"b a", "", "c", "b a"}},
	} {
		if diff := cmp.Diff(test.want, test.got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestCollectKeepsTheOrder(t *testing.T) {
	second := make(chan struct{})
	got, err := Collect(t.Context(), []int{1, 2}, func(_ context.Context, n int) (string, error) {
		if isEven(n) {
			defer close(second)
		} else {
			<-second
		}
		return strconv.Itoa(n), nil
	})
	if want := []string{"1", "2"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestCollectCancelsAfterAnError(t *testing.T) {
	broken := errors.New("broken")
	_, err := Collect(t.Context(), []int{1, 2}, func(ctx context.Context, n int) (int, error) {
		if isEven(n) {
			return 0, broken
		}
		<-ctx.Done()
		return 0, ctx.Err()
	})
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
}
