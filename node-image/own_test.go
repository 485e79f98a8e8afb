package nodeimage

import (
	"strings"
	"testing"
)

func TestOwnSourceHasNoTests(t *testing.T) {
	source, err := OwnSource("kluster-csi")
	if err != nil || source["kluster-csi/main.go"] == nil {
		t.Fatal(source, err)
	}
	for name := range source {
		if strings.HasSuffix(name, "_test.go") {
			t.Errorf("%s would make another node image", name)
		}
	}
}
