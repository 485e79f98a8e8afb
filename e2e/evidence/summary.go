package evidence

import (
	"fmt"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// describe describes a spec's failure.
func describe(e event.Event, start time.Time, namespaces []string) string {
	var b strings.Builder
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&b, "%-11s %s\n", name+":", value)
		}
	}
	line("spec", encode.OneLine(e.Spec))
	if !start.IsZero() {
		line("started", start.UTC().Format(inventory.Clock))
	}
	line("failed", e.Time.UTC().Format(inventory.Clock))
	line("at", e.Location)
	if e.Proc > 0 {
		line("process", fmt.Sprint(e.Proc))
	}
	line("namespaces", strings.Join(namespaces, ", "))
	if e.Message != "" {
		fmt.Fprintf(&b, "\n%s\n", strings.TrimSpace(e.Message))
	}
	return b.String()
}

// again returns a shell script that reruns the spec.
func (c *Collector) again(spec string) string {
	return fmt.Sprintf("#!/bin/sh\n# Reruns only this spec:\n# %s\nexec %s\n", encode.OneLine(spec), shellescape.QuoteCommand(c.Again(spec)))
}
