package main

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// suite is something that "make suite" runs. Unless its row says otherwise, it is the Ginkgo
// package test/NAME.
type suite struct {
	name string
	// packages makes it a suite of plain Go tests, including those with the build tag "integration".
	packages []string
	// module is the directory of the packages' Go module, if that is not the main one.
	module string
	// wrapper is a command that runs the tests in their environment.
	wrapper string
	// tools holds arguments for hack/need.sh.
	tools []string
	// timeout replaces defaultTimeout.
	timeout string
	// byNameOnly excludes the suite from "make test-all" and "make test-affected".
	byNameOnly bool
}

// The linters and the unit tests have their own commands, and need no Docker.
const (
	lint = "lint"
	unit = "unit"
)

const klustertestModule = "klustertest/v2"

var podmanTools = []string{"mmdebstrap=mmdebstrap", "patchelf=patchelf", "runc=runc"}

// suites lists all suites in the order in which they run.
var suites = []suite{
	{name: lint},
	{name: unit},

	// Suites that lease the same cluster are adjacent, so that the pool does not pause it in between.
	// First three control planes,
	{name: "cluster"},
	{name: "smoke"},
	{name: "ha"},
	{name: "runtimes"},
	// and then one node.
	{name: "reset", timeout: "4h"},
	{name: "components", tools: []string{"pkg-config=pkg-config", "/usr/include/seccomp.h=libseccomp-dev"}},
	{name: "nodes"},
	{name: "snapshots"},

	{name: "chaos"},
	{name: "configs"},
	{name: "crashes", timeout: "24h"},
	{name: "degraded", timeout: "3h"},
	{name: "devices"},
	{name: "docs"},
	{name: "downloads"},
	{name: "e2erun"},
	{name: "ecosystem"},
	{name: "environments"},
	{name: "evidence"},
	{name: "faults"},
	{name: "goapi"},
	{name: "hardened"},
	{name: "hostcluster"},
	{name: "hostfailures"},
	{name: "kind"},
	{name: "kubeadm"},
	{name: "lifecycle"},
	{name: "nodeimage"},
	{name: "nodesuite"},
	{name: "offline"},
	{name: "pool"},
	{name: "prepare"},
	{name: "pulls"},
	{name: "sequences"},
	{name: "services"},
	{name: "upgrade"},
	{name: "versions"},
	{name: "windows", tools: []string{"mmdebstrap=mmdebstrap"}, byNameOnly: true},
	{name: "podman", wrapper: "hack/podman.sh", tools: podmanTools, byNameOnly: true},

	{name: "docker-provider", packages: []string{"./provider/docker"}},
	{name: "podman-provider", packages: []string{"./provider/docker"}, wrapper: "hack/podman.sh", tools: podmanTools, byNameOnly: true},
	{name: "e2e-runner", packages: []string{"./e2e/runner", "./internal/ops/e2erun"}},
	{name: "node-binaries", packages: []string{"./node-image"}},
	{name: "klustertest", module: klustertestModule, packages: []string{"./..."}},
	{name: "framework", module: "e2e/framework", packages: []string{"./..."}},
	{
		name: "release", module: "hack/release", packages: []string{"./..."}, byNameOnly: true,
		tools: []string{"mmdebstrap=mmdebstrap", "/usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring"},
	},
}

func (s suite) needsDocker() bool { return s.name != lint && s.name != unit }

func (s suite) hasSpecs() bool { return s.needsDocker() && s.packages == nil }

func (s suite) specDir() string { return path.Join("test", s.name) }

// hasLabel reports whether the suite's source uses a label of package harness, such as "Gate". It
// reads the source, because linking a suite to ask it takes seconds.
func (s suite) hasLabel(label string) (bool, error) {
	files, err := filepath.Glob(filepath.Join(s.specDir(), "*_test.go"))
	if err != nil {
		return false, err
	}
	// An example for users cannot import the harness.
	literal := fmt.Appendf(nil, "Label(%q)", strings.ToLower(label))
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return false, err
		}
		if bytes.Contains(source, []byte("harness."+label)) || bytes.Contains(source, literal) {
			return true, nil
		}
	}
	return false, nil
}

func withLabel(from []suite, label string) ([]suite, error) {
	var found []suite
	for _, s := range from {
		labeled, err := s.hasLabel(label)
		if err != nil {
			return nil, err
		}
		if labeled {
			found = append(found, s)
		}
	}
	return found, nil
}

// named returns the suites with the given names, each once and in the table's order.
func named(names ...string) ([]suite, error) {
	known := namesOf(suites)
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown suite %q; choose from: %s", name, choices())
		}
	}
	var found []suite
	for _, s := range suites {
		if slices.Contains(names, s.name) {
			found = append(found, s)
		}
	}
	return found, nil
}

func namesOf(list []suite) []string {
	var names []string
	for _, s := range list {
		names = append(names, s.name)
	}
	return names
}

func choices() string {
	names := namesOf(suites)
	slices.Sort(names)
	return strings.Join(names, ", ")
}
