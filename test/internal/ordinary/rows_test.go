package ordinary

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestNamedAddsWhatARowNeeds(t *testing.T) {
	got := Names(Named("client", "agent"))
	if want := []string{"db-pvc", "client", "agent"}; !slices.Equal(got, want) {
		t.Errorf("got rows %v, want %v", got, want)
	}
}

func TestDocsListEveryRow(t *testing.T) {
	page, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range Names(AllWithBreaking()) {
		if !strings.Contains(string(page), "- "+name+": ") {
			t.Errorf("doc.go does not list the workload %s", name)
		}
	}
}
