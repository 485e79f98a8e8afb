package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/host"
)

// Redactor hides secrets in what a run shows and stores. Its methods may be called concurrently.
type Redactor interface {
	// CatchUp makes Text know the Secrets that exist now.
	CatchUp(context.Context)
	Text([]byte) []byte
}

// hide redacts a text, except for the names of specs. Those are public, and "Basic StatefulSet" looks like a login.
func (r *run) hide(text []byte) []byte {
	if r.Redactor == nil || len(text) == 0 {
		return text
	}
	hidden := r.Redactor.Text(text)
	if bytes.Equal(hidden, text) {
		return text
	}

	var out []byte
	done := 0
	for _, name := range r.findNames(text) {
		out = append(out, r.Redactor.Text(text[done:name[0]])...)
		out = append(out, text[name[0]:name[1]]...)
		done = name[1]
	}
	if done == 0 {
		return hidden
	}
	return append(out, r.Redactor.Text(text[done:])...)
}

// findNames returns where a text has the names that the redactor would change.
func (r *run) findNames(text []byte) [][]int {
	const space = `(?: \[It\])? ` // Ginkgo marks the last part of a failed spec's name
	var patterns []string
	for _, name := range r.Plan.GinkgoNames() {
		if string(r.Redactor.Text([]byte(name))) != name {
			patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(name, "")), " ", space))
		}
	}
	if len(patterns) == 0 {
		return nil
	}
	return regexp.MustCompile(strings.Join(patterns, "|")).FindAllIndex(text, -1)
}

func (r *run) hideString(text string) string { return string(r.hide([]byte(text))) }

// learnSecrets must precede the redaction of a text that may quote a new Secret.
func (r *run) learnSecrets(ctx context.Context) {
	if r.Redactor != nil {
		r.Redactor.CatchUp(ctx)
	}
}

// withoutSecrets redacts an event's message and output.
func (r *run) withoutSecrets(e event.Event) event.Event {
	e.Message = r.hideString(e.Message)
	e.Output = r.hideString(e.Output)
	return e
}

// hideLog redacts the suite's log from an offset. The suite writes the log itself, so that a killed
// runner loses no result, and it can be redacted only after a round.
func (r *run) hideLog(from int64) error {
	if r.Redactor == nil {
		return nil
	}
	name := filepath.Join(r.Dir, LogFile)
	log, err := os.ReadFile(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("redacting the suite's log: %w", err)
	}

	from = min(from, int64(len(log)))
	hidden := r.hide(log[from:])
	if bytes.Equal(hidden, log[from:]) {
		return nil
	}
	return host.WriteAtomic(name, 0o644, func(w io.Writer) error {
		_, err := w.Write(slices.Concat(log[:from], hidden))
		return err
	})
}
