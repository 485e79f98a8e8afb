package setup

import (
	"runtime/debug"
	"testing"
)

func TestOnlyATaggedModuleUsesThePublishedImages(t *testing.T) {
	tagged := debug.Module{Path: modulePath, Version: "v1.2.3", Sum: "h1:x"}
	replaced := debug.Module{Path: modulePath, Version: "v1.2.3", Sum: "h1:x", Replace: &debug.Module{Path: "../kluster"}}
	operator := debug.Module{Path: "example.com/operator"}
	for name, tc := range map[string]struct {
		info debug.BuildInfo
		want bool
	}{
		"go install of a tag":    {debug.BuildInfo{Main: tagged}, true},
		"dependency":             {debug.BuildInfo{Main: operator, Deps: []*debug.Module{&tagged}}, true},
		"replaced dependency":    {debug.BuildInfo{Main: operator, Deps: []*debug.Module{&replaced}}, false},
		"go install of a commit": {debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: "v1.2.4-0.20261230080000-947abfbd0000", Sum: "h1:x"}}, false},
		"checkout":               {debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: "v1.2.3+dirty"}}, false},
	} {
		if got := isTagged(&tc.info); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
