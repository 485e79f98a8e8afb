package cli

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/ops/load"
)

func TestLoadArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("app.tar", nil, 0o600), os.Mkdir("app", 0o700)); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string][]load.Options{
		"docker-image":         nil,
		"app db:dev":           {{Images: []string{"app", "db:dev"}}},
		"docker-image app.tar": {{Images: []string{"app.tar"}}},
		"image-archive a b":    {{Archive: "a"}, {Archive: "b"}},
		"./none.tar -":         {{Archive: "./none.tar"}, {Archive: "-"}},
		"none.tar app.tar":     {{Archive: "app.tar"}, {Images: []string{"none.tar"}}},
		"./app":                {{Layout: "./app"}},
	} {
		if diff := cmp.Diff(want, sourcesOfArgs(strings.Fields(args))); diff != "" {
			t.Errorf("load %s: %s", args, diff)
		}
	}
}
