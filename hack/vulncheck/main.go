// Command vulncheck reads the output of "govulncheck -format json". It fails if kluster calls vulnerable code,
// except for the advisories that it lists as accepted. govulncheck itself cannot accept any. It also names the
// other advisories that an update would fix, because the users of a module inherit its requirements.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

// accepted maps advisories to the reason why they do not affect kluster. Both name no packages, so they match
// every user of github.com/docker/docker, and that module will get no fix.
var accepted = map[string]string{
	"GO-2026-4883": "it concerns how the Docker daemon checks a plugin's privileges; kluster imports only the client",
	"GO-2026-4887": "it concerns what the Docker daemon sends to authorization plugins; kluster imports only the client",
}

// message is one JSON value of govulncheck's output. One field is set.
type message struct {
	Config  *struct{}
	OSV     *struct{ ID, Summary string }
	Finding *finding
}

type finding struct {
	OSV          string
	FixedVersion string `json:"fixed_version"`
	// Trace leads from the vulnerable code to its caller in kluster.
	Trace []frame
}

func (f finding) isCalled() bool { return len(f.Trace) > 0 && f.Trace[0].Function != "" }

// frame has no function if the vulnerable code is only required or imported.
type frame struct{ Module, Version, Package, Function string }

func main() {
	if err := check(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "vulncheck:", err)
		os.Exit(1)
	}
}

func check(scan io.Reader, out io.Writer) error {
	findings, summaries, err := read(scan)
	if err != nil {
		return err
	}

	failed := 0
	for _, id := range slices.Sorted(maps.Keys(findings)) {
		f := findings[id]
		vulnerable, caller := f.Trace[0], f.Trace[len(f.Trace)-1]
		if !f.isCalled() {
			if f.FixedVersion != "" {
				fmt.Fprintf(out, "Not blocking: %s in %s@%s, fixed in %s\n", id, vulnerable.Module, vulnerable.Version, f.FixedVersion)
			}
			continue
		}
		if reason := accepted[id]; reason != "" {
			fmt.Fprintf(out, "Accepted %s: %s\n", id, reason)
			continue
		}
		failed++
		fmt.Fprintf(out, "Vulnerability #%d: %s\n  %s\n  More info: https://pkg.go.dev/vuln/%[2]s\n", failed, id, summaries[id])
		fmt.Fprintf(out, "  Found in: %s@%s\n  Fixed in: %s\n", vulnerable.Module, vulnerable.Version, cmp.Or(f.FixedVersion, "no version"))
		fmt.Fprintf(out, "  %s in %s reaches %s in %s\n", caller.Function, caller.Package, vulnerable.Function, vulnerable.Package)
	}
	if failed > 0 {
		return fmt.Errorf("advisories for code that kluster calls: %d", failed)
	}
	fmt.Fprintln(out, "Nothing blocks a release.")
	return nil
}

// read returns a finding for each advisory, preferably a call, and the summaries of all advisories.
func read(scan io.Reader) (findings map[string]finding, summaries map[string]string, err error) {
	findings, summaries = map[string]finding{}, map[string]string{}
	hasStarted := false
	for decoder := json.NewDecoder(scan); ; {
		var m message
		err := decoder.Decode(&m)
		if errors.Is(err, io.EOF) && hasStarted {
			return findings, summaries, nil
		}
		if err != nil {
			return nil, nil, fmt.Errorf("reading govulncheck's output: %w", err)
		}

		switch {
		case m.Config != nil:
			hasStarted = true
		case m.OSV != nil:
			summaries[m.OSV.ID] = m.OSV.Summary
		case m.Finding != nil && len(m.Finding.Trace) > 0 && !findings[m.Finding.OSV].isCalled():
			findings[m.Finding.OSV] = *m.Finding
		}
	}
}
