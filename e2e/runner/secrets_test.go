package runner

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/kluster-project/kluster/internal/base/redact"
)

type fixedRedactor struct{ *redact.Redactor }

func (fixedRedactor) CatchUp(context.Context) {}

func TestARoundsLogKeepsOnlyTheNamesOfSpecs(t *testing.T) {
	const (
		name    = "StatefulSet Basic StatefulSet functionality should scale"
		earlier = "an earlier round\n"
		header  = name + "\nStatefulSet Basic StatefulSet functionality [It] should scale\n"
	)
	r := &run{Options: Options{
		Dir: t.TempDir(), Plan: Plan{Specs: []Spec{{Name: name}}},
		Redactor: fixedRedactor{redact.New([]redact.Secret{{Key: "a", Value: "planted-value"}}, nil)},
	}}
	file := filepath.Join(r.Dir, LogFile)
	if err := os.WriteFile(file, []byte(earlier+header+"got planted-value with Basic dXNlcjpwYXNz\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	if err := r.hideLog(int64(len(earlier))); err != nil {
		t.Fatal(err)
	}

	const want = earlier + header + "got (redacted) with Basic (credentials)\n"
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("got %q and error %v, want %q", got, err, want)
	}
}
