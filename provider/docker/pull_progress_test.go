package docker

import (
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/provider"
)

func TestAPullReportsTheBytesOfAllLayers(t *testing.T) {
	const answer = `{"status":"Already exists","progressDetail":{},"id":"base"}
{"status":"Downloading","progressDetail":{"current":10,"total":100},"id":"a"}
{"status":"Downloading","progressDetail":{"current":5,"total":50},"id":"b"}
{"status":"Download complete","progressDetail":{},"id":"a"}
{"status":"Extracting","progressDetail":{"current":1,"total":100},"id":"a"}`
	var got [][2]int64
	ctx := provider.WithPullProgress(t.Context(), func(done, total int64) { got = append(got, [2]int64{done, total}) })
	err := readAnswer(strings.NewReader(answer), followPull(ctx))
	if want := [][2]int64{{10, 100}, {15, 150}, {105, 150}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
