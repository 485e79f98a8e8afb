package cli

import (
	"context"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestTheListedDefaultsDependOnTheHost(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name, upstream string
		isCutOff       bool
		want           string
	}{
		{name: "with downloads", want: "cri-dockerd@0.4.11"},
		{name: "with downloads turned off", upstream: "off", want: "cri-dockerd@0.4.3"},
		{name: "without the internet", isCutOff: true, want: "cri-dockerd@0.4.3"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := quietApp()
			a.Deps.IsCutOff = func(*download.Client, context.Context) bool { return tt.isCutOff }
			a.Deps.LookupEnv = func(name string) (string, bool) {
				value, isSet := map[string]string{download.UpstreamVariable: tt.upstream}[name]
				return value, isSet
			}

			source, err := imageSource(t.Context(), a)
			if err != nil {
				t.Fatal(err)
			}

			var got []string
			for _, info := range runtimeVersionInfos(catalog, source) {
				if info.Default && info.Product == "cri-dockerd" {
					got = append(got, info.Name)
				}
			}
			if !slices.Equal(got, []string{tt.want}) {
				t.Errorf("got the defaults %q, want %q", got, tt.want)
			}
		})
	}
}
