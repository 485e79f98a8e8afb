package bundle

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestImagesForVersionsOfRuntimes(t *testing.T) {
	req, err := resolveRequest(nil, nil, []string{"cri-o", "containerd@v1.7", "containerd", "containerd@1.7"}, false, nil)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, spec := range req.images() {
		got = append(got, strings.Join(append(spec.Extra, spec.Runtimes...), " "))
	}

	want := []string{"registry containerd", "containerd", "containerd@1.7", "cri-o", "containerd cri-o"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("images (-want +got):\n%s", diff)
	}
}

func TestAnUnknownVersionOfARuntimeIsRefused(t *testing.T) {
	if _, err := resolveRequest(nil, nil, []string{"containerd@1.9"}, false, nil); failure.Code(err) != failure.CodeUsage {
		t.Errorf("got the error %v, want one with status 2", err)
	}
}
