package main

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	const config = `{"config": {"scanner_name": "govulncheck"}}`
	const required = `{"finding": {"osv": "GO-2027-1", "fixed_version": "v1.0.1", "trace": [{"module": "m", "version": "v1.0.0"}]}}`
	call := func(id string) string {
		return `{"finding": {"osv": "` + id + `", "trace": [{"module": "example.com/m", "package": "example.com/m/p", "function": "F"}]}}`
	}
	for _, tc := range []struct {
		name, scan, want string
		fails            bool
	}{
		{name: "no findings", scan: config, want: "Nothing blocks"},
		{name: "an accepted advisory", scan: config + call("GO-2026-4883"), want: "Accepted GO-2026-4883: it concerns"},
		{name: "a call", scan: config + call("GO-2026-4887") + call("GO-2027-1"), want: "Vulnerability #1: GO-2027-1", fails: true},
		{name: "only an import", scan: config + `{"finding": {"osv": "GO-2027-1", "trace": [{"package": "p"}]}}`, want: "Nothing blocks"},
		{name: "a requirement with a fix", scan: config + required, want: "Not blocking: GO-2027-1 in m@v1.0.0, fixed in v1.0.1"},
		{name: "a call before a requirement", scan: config + call("GO-2027-1") + required, want: "Vulnerability #1", fails: true},
		{name: "no scan", scan: "", fails: true},
		{name: "a scan that was cut off", scan: config + `{"finding": {`, fails: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var out strings.Builder
			err := check(strings.NewReader(tc.scan), &out)
			if (err != nil) != tc.fails || !strings.Contains(out.String(), tc.want) {
				t.Errorf("got error %v and output %q, want failure %v and %q", err, out.String(), tc.fails, tc.want)
			}
		})
	}
}

// The accepted advisories rest on this.
func TestOnlyDockersClientIsImported(t *testing.T) {
	const docker = "github.com/docker/docker/"
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "github.com/kluster-project/kluster/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(out), docker+"client\n") {
		t.Error("kluster no longer imports Docker's client: remove its accepted advisories")
	}
	for _, daemons := range []string{"daemon", "plugin", "pkg/authorization", "api/server"} {
		if strings.Contains(string(out), docker+daemons) {
			t.Errorf("kluster imports %s%s, which is part of the daemon", docker, daemons)
		}
	}
}

func TestEveryModuleIsScanned(t *testing.T) {
	inRoot := func(command ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = "../.."
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", command[0], err)
		}
		return string(out)
	}
	recipe := inRoot("make", "--dry-run", "--old-file=bin/govulncheck", "vulncheck")
	scanned := strings.Fields(strings.ReplaceAll(recipe, ";", " "))

	for file := range strings.FieldsSeq(inRoot("git", "ls-files", "*go.mod", ":!*/testdata/*")) {
		if module := path.Dir(file); !slices.Contains(scanned, module) {
			t.Errorf("got no scan of %s, want it in the Makefile's MODULES or TOOL_MODULES", module)
		}
	}
}
