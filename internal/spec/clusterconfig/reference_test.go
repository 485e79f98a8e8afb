package clusterconfig

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestEachSectionOfTheReferenceHasAValidExample(t *testing.T) {
	page, err := os.ReadFile("../../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split(string(page), "\n## ")[1:]
	if len(sections) == 0 {
		t.Fatal("the page has no sections")
	}
	const typeFields = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"
	block := regexp.MustCompile("```yaml\n([^`]+)```")
	for _, section := range sections {
		title, _, _ := strings.Cut(section, "\n")
		example := block.FindStringSubmatch(section)
		if example == nil {
			t.Errorf("%s has no example", title)
			continue
		}
		file := typeFields + strings.TrimPrefix(example[1], typeFields)
		if _, err := Parse("cluster.yaml", []byte(file), Flags{}, testOptions()); err != nil {
			t.Errorf("%s: %v", title, err)
		}
	}
}
