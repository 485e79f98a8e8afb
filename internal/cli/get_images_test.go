package cli

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestImageTableMarksCustomImages(t *testing.T) {
	for name, test := range map[string]struct {
		custom []string
		images int
		want   string
	}{
		"stock":    {nil, 0, "-"},
		"binaries": {[]string{"kubelet", "runc"}, 0, "binaries"},
		"images":   {[]string{"app:1"}, 1, "images"},
		"both":     {[]string{"runc", "app:1"}, 1, "binaries,images"},
	} {
		t.Run(name, func(t *testing.T) {
			image := nodeimages.Info{Custom: test.custom}
			image.Manifest.UserImages = make([]nodespec.ImageRecord, test.images)
			table := imageTable([]nodeimages.Info{image, {Custom: []string{"runc"}}})
			last := len(table.Head) - 1
			if got := table.Rows[0][last]; table.Head[last] != "CUSTOM" || got != test.want {
				t.Errorf("got %q under %s, want %q under CUSTOM", got, table.Head[last], test.want)
			}
		})
	}
}
