// Package ocishim implements kluster-oci, a wrapper around runc. The wrapper removes unsupported
// settings from the OCI spec and then execs runc. Container runtimes use it instead of runc when
// the node lacks a capability. Docker Engine and CRI-O also use it when a cgroup controller is
// missing, since they cannot be configured to skip a controller.
package ocishim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Limits describes a node's restrictions.
type Limits struct {
	// NoSysResource is true if oom_score_adj cannot be lowered and rlimits cannot be raised.
	NoSysResource bool
	// NoHugetlb is true if the hugetlb controller is unavailable.
	NoHugetlb bool
	// Spec is the OCI spec version that the real runtime requires, or "" for any.
	Spec string
	// Capability reports whether a container can have a capability, such as "CAP_SYS_TIME". If nil,
	// all are allowed.
	Capability func(name string) bool
	// Rlimit returns this process's hard limit for a resource, such as "RLIMIT_NOFILE". The second
	// result is false if the name is unknown.
	Rlimit func(name string) (uint64, bool)
}

// valueFlags are the global flags of runc and crun that take a value.
var valueFlags = []string{"--root", "--log", "--log-format", "--log-level", "--criu", "--rootless", "--cgroup-manager"}

// Bundle returns the bundle directory if args is an OCI runtime's create or run command.
func Bundle(args []string) (dir string, ok bool) {
	rest, ok := after(args, "create", "run")
	if !ok {
		return "", false
	}
	if dir, ok := flag(rest, "bundle", "b"); ok {
		return dir, true
	}
	return ".", true
}

// Process returns the process file if args is an OCI runtime's exec command with --process.
func Process(args []string) (file string, ok bool) {
	rest, ok := after(args, "exec")
	if !ok {
		return "", false
	}
	return flag(rest, "process", "p")
}

// after returns the arguments that follow the subcommand, if the subcommand is one of the given
// commands.
func after(args []string, commands ...string) (rest []string, ok bool) {
	i := 0
	for i < len(args) && strings.HasPrefix(args[i], "-") {
		if slices.Contains(valueFlags, args[i]) {
			i++
		}
		i++
	}
	if i >= len(args) || !slices.Contains(commands, args[i]) {
		return nil, false
	}
	return args[i+1:], true
}

// flag returns the value of a flag given by its long or short name.
func flag(args []string, long, short string) (value string, ok bool) {
	for i, arg := range args {
		name, value, has := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !strings.HasPrefix(arg, "-") || name != long && name != short {
			continue
		}
		if has {
			return value, true
		}
		if i+1 < len(args) {
			return args[i+1], true
		}
	}
	return "", false
}

// Adapt rewrites a bundle's config.json to fit the node's limits.
func Adapt(bundle string, l Limits) error {
	return rewrite(filepath.Join(bundle, "config.json"), l, adapt)
}

// AdaptProcess is like Adapt, but rewrites the file passed to "runc exec --process".
func AdaptProcess(file string, l Limits) error { return rewrite(file, l, adaptProcess) }

func rewrite(path string, l Limits, adapt func([]byte, Limits) ([]byte, error)) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("reading the container's configuration: %w", err)
	}
	adapted, err := adapt(data, l)
	if err != nil {
		return fmt.Errorf("adapting %s: %w", path, err)
	}
	if adapted == nil {
		return nil
	}
	if err := os.WriteFile(path, adapted, 0o600); err != nil {
		return fmt.Errorf("writing the container's configuration: %w", err)
	}
	return nil
}

type object = map[string]any

// changed passes a JSON object to the callback and returns the modified JSON. It returns nil if the
// callback changed nothing.
func changed(text []byte, change func(object) error) ([]byte, error) {
	var all object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // rlimits exceed float64 precision
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	before := encode.JSON(all)
	if err := change(all); err != nil {
		return nil, err
	}
	after, err := json.Marshal(all)
	if err != nil || bytes.Equal(before, after) {
		return nil, err
	}
	return after, nil
}

// adapt adjusts an OCI spec to the node's limits. It returns nil if nothing changed.
func adapt(config []byte, l Limits) ([]byte, error) {
	return changed(config, func(spec object) error {
		if l.Spec != "" {
			spec["ociVersion"] = l.Spec
		}
		if l.NoHugetlb {
			linux, _ := spec["linux"].(object)
			resources, _ := linux["resources"].(object)
			delete(resources, "hugepageLimits")
		}
		process, _ := spec["process"].(object)
		return limitProcess(process, l)
	})
}

// adaptProcess adjusts an OCI process spec to the node's limits. It returns nil if nothing changed.
func adaptProcess(text []byte, l Limits) ([]byte, error) {
	return changed(text, func(process object) error { return limitProcess(process, l) })
}

func limitProcess(process object, l Limits) error {
	if l.Capability != nil {
		dropCapabilities(process, l.Capability)
	}
	if !l.NoSysResource {
		return nil
	}
	if raw, ok := process["oomScoreAdj"]; ok {
		score, isNumber := raw.(json.Number)
		if !isNumber {
			return fmt.Errorf("invalid oomScoreAdj %v: must be a number", raw)
		}
		if strings.HasPrefix(score.String(), "-") {
			process["oomScoreAdj"] = 0
		}
	}
	return clampRlimits(process, l)
}

func clampRlimits(process object, l Limits) error {
	limits, ok := process["rlimits"].([]any)
	if !ok && process["rlimits"] != nil {
		return fmt.Errorf("invalid rlimits %v: must be a list", process["rlimits"])
	}
	for _, entry := range limits {
		limit, _ := entry.(object)
		highest, known := l.Rlimit(fmt.Sprint(limit["type"]))
		for _, which := range []string{"hard", "soft"} {
			wanted, err := strconv.ParseUint(fmt.Sprint(limit[which]), 10, 64)
			if err != nil {
				return fmt.Errorf("invalid rlimits: %w", err)
			}
			if known && wanted > highest {
				limit[which] = highest
			}
		}
	}
	return nil
}
