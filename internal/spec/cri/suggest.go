package cri

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/suggest"
)

// nameAndVersion matches a runtime's name and its version, with any separator.
var nameAndVersion = regexp.MustCompile(`^(.*?)[-:=@_ /]*v?(\d.*)$`)

// Suggest returns the runtime that a misspelled one probably means, with its version, or "". known
// lists the names to choose from.
func Suggest(text string, known []string) string {
	name, version := strings.ToLower(text), ""
	if match := nameAndVersion.FindStringSubmatch(name); match != nil {
		name, version = match[1], "@"+match[2]
	}

	if name == Docker && slices.Contains(known, CRIDockerd) { // minikube's name
		if version == "" {
			return CRIDockerd
		}
		return CRIDockerd + "+" + Docker + version
	}
	if near := suggest.Nearest(name, known); near != "" {
		return near + version
	}
	return ""
}

// withSuggestion adds the result of Suggest to the error for an unknown runtime.
func withSuggestion(err error, text string, known []string) error {
	if meant := Suggest(text, known); meant != "" {
		return fmt.Errorf("%w; did you mean %q?", err, meant)
	}
	return err
}
