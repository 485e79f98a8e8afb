package main

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// suite is something that "make suite" runs. Unless its row says otherwise, it is the Ginkgo
// package test/NAME.
type suite struct {
	name string
	// level is the first level that runs some of its tests. If it is nil, the suite runs only by name.
	level *level
	// dir and labels divide a package that is too long for one shard into several suites.
	dir, labels string
	// packages makes it a suite of plain Go tests, including those with the build tag "integration".
	packages []string
	// module is the directory of the packages' Go module, if that is not the main one.
	module string
	// wrapper is a command that runs the tests in their environment.
	wrapper string
	// tools holds arguments for hack/need.sh.
	tools []string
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
	{name: lint, level: gate},
	{name: unit, level: gate},

	// Suites that lease the same cluster are adjacent, so that the pool does not pause it in between.
	// First three control planes,
	{name: "cluster", level: gate},
	{name: "smoke", level: gate},
	{name: "ha", level: gate},
	{name: "runtimes", level: gate, labels: "!verdict"},
	// and then one node.
	{name: "reset", level: gate},
	{name: "components", level: change, tools: []string{"pkg-config=pkg-config", "/usr/include/seccomp.h=libseccomp-dev"}},
	{name: "nodes", level: change},
	{name: "snapshots", level: release},

	{name: "chaos", level: release},
	{name: "configs", level: change},
	{name: "conformance", level: release},
	{name: "crashes", level: change},
	{name: "degraded", level: release},
	{name: "devices", level: change},
	{name: "docs", level: change},
	{name: "downloads", level: change},
	{name: "e2erun", level: change},
	{name: "ecosystem"},
	{name: "environments", level: change},
	{name: "evidence", level: change},
	{name: "faults", level: change},
	{name: "goapi", level: change},
	{name: "hardened", level: change},
	{name: "hostcluster", level: change},
	{name: "hostfailures", level: release},
	{name: "kind", level: change},
	{name: "kubeadm", level: change},
	{name: "lifecycle", level: release},
	{name: "nodeimage", level: change},
	{name: "nodesuite", level: change},
	{name: "offline", level: change},
	{name: "pool", level: change},
	{name: "prepare", level: change},
	{name: "previous", level: change},
	{name: "pulls", level: change},
	{name: "sequences", level: change},
	{name: "services", level: change},
	{name: "upgrade", level: release},
	{name: "verdicts", level: change, dir: "runtimes", labels: "verdict"},
	{name: "versions"},
	{name: "windows", tools: []string{"mmdebstrap=mmdebstrap"}},
	{name: "podman", level: change, wrapper: "hack/podman.sh", tools: podmanTools},

	{name: "docker-provider", level: release, packages: []string{"./provider/docker"}},
	{name: "podman-provider", level: release, packages: []string{"./provider/docker"}, wrapper: "hack/podman.sh", tools: podmanTools},
	{name: "e2e-runner", level: release, packages: []string{"./e2e/runner", "./internal/ops/e2erun"}},
	{name: "node-binaries", level: release, packages: []string{"./node-image"}},
	{name: "klustertest", level: change, module: klustertestModule, packages: []string{"./..."}},
	{name: "framework", level: change, module: "e2e/framework", packages: []string{"./..."}},
	{
		name: "release", module: "hack/release", packages: []string{"./..."},
		tools: []string{"mmdebstrap=mmdebstrap", "/usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring"},
	},
}

func (s suite) needsDocker() bool { return s.name != lint && s.name != unit }

func (s suite) hasSpecs() bool { return s.needsDocker() && s.packages == nil }

func (s suite) specDir() string { return path.Join("test", cmp.Or(s.dir, s.name)) }

// hasLabel reports whether the suite's source uses a label of package harness, such as "Gate". It
// reads the source, because linking a suite to ask it takes seconds.
func (s suite) hasLabel(label string) (bool, error) {
	source, err := testSource(s.specDir())
	// An example for users cannot import the harness.
	literal := fmt.Appendf(nil, "Label(%q)", strings.ToLower(label))
	return bytes.Contains(source, []byte("harness."+label)) || bytes.Contains(source, literal), err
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
