package e2ecmd

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/e2e"
)

// matrixField is a field of the configuration in which the clusters of a matrix differ.
type matrixField struct {
	// name is the user's, which the reports have, too.
	name   string
	values []string
	flag   string // that gave it, for messages
}

// fieldFlag is a flag of "e2e run" that sets a field.
type fieldFlag struct {
	flag  string
	value func(*config.Flags) *string
	known func(string) error // refuses what no cluster can have; may be nil
}

// fieldFlags are the fields that have a flag of their own; --set sets the others.
var fieldFlags = map[string]fieldFlag{
	"runtime": {
		"runtime", func(f *config.Flags) *string { return &f.Runtime },
		func(name string) error { _, err := cri.Get(name); return err },
	},
	"oci-runtime": {
		"oci-runtime", func(f *config.Flags) *string { return &f.OCIRuntime },
		func(name string) error { _, err := cri.GetOCI(name); return err },
	},
	"kubernetes": {"kubernetes-version", func(f *config.Flags) *string { return &f.KubernetesVersion }, nil},
}

// shortFields are short names of fields in a group.
var shortFields = map[string]string{"cni": "networking.cni", "kube-proxy": "networking.kubeProxyMode", "ip-family": "networking.ipFamily"}

// matrixFields are those of all flags: --runtimes and --oci-runtimes are short for --over.
// Without any, a matrix goes over the container runtimes.
func (o *e2eMatrixOptions) matrixFields(cmd *cobra.Command) ([]matrixField, error) {
	var fields []matrixField
	if len(o.over) == 0 || cmd.Flags().Changed("runtimes") {
		fields = append(fields, matrixField{"runtime", o.runtimes, "--runtimes"})
	}
	if len(o.ociRuntimes) > 0 {
		fields = append(fields, matrixField{"oci-runtime", o.ociRuntimes, "--oci-runtimes"})
	}
	for _, text := range o.over {
		name, values, _ := strings.Cut(text, "=")
		fields = append(fields, matrixField{name, strings.Split(values, ","), "--over " + text})
	}
	for i, f := range fields {
		if slices.ContainsFunc(fields[:i], func(other matrixField) bool { return other.name == f.name }) {
			return nil, command.UsageError(cmd, "%s: %s is there twice", f.flag, f.name)
		}
		if err := f.check(); err != nil {
			return nil, command.UsageError(cmd, "%s: %w", f.flag, err)
		}
	}
	return fields, nil
}

func (f matrixField) check() error {
	if len(f.values) == 0 {
		return fmt.Errorf("there is no value")
	}
	for i, value := range f.values {
		if value == "" {
			return fmt.Errorf("there is an empty value; write --over cni=default,none")
		}
		if slices.Contains(f.values[:i], value) {
			return fmt.Errorf("%s is there twice", value)
		}
		if known := fieldFlags[f.name].known; known != nil {
			if err := known(value); err != nil {
				return err
			}
		}
	}
	return nil
}

// combinations are all values of each field with all of the others.
func (a *app) combinations(opts *e2eMatrixOptions) []e2e.Combination {
	chosen := [][]string{nil}
	for _, f := range opts.fields {
		var longer [][]string
		for _, before := range chosen {
			for _, value := range f.values {
				longer = append(longer, append(slices.Clone(before), value))
			}
		}
		chosen = longer
	}
	var all []e2e.Combination
	for _, values := range chosen {
		all = append(all, a.combination(opts, values))
	}
	return all
}

// combination is that with one value for each field.
func (a *app) combination(opts *e2eMatrixOptions, values []string) e2e.Combination {
	c := e2e.Combination{Fields: map[string]string{}, Flags: maps.Clone(opts.given), Command: append(slices.Clone(opts.Command), "--create")}
	flags := opts.flags
	flags.Set = slices.Clone(flags.Set)
	var names []string
	for i, f := range opts.fields {
		value := values[i]
		c.Fields[f.name] = value
		names = append(names, f.label(value))
		own, ok := fieldFlags[f.name]
		if ok {
			*own.value(&flags) = value
			c.Flags[own.flag] = []string{value}
		} else {
			path := f.name
			if long := shortFields[f.name]; long != "" {
				path = long
			}
			own.flag, value = "set", path+"="+value
			flags.Set = append(flags.Set, value)
			c.Flags["set"] = flags.Set
		}
		c.Command = append(c.Command, "--"+own.flag, value)
	}
	c.Name = strings.Join(names, "-")
	flags.Name += "-" + c.Name
	c.Runtime = flags.Runtime
	c.Cluster, c.Refused = a.resolveCluster(nil, opts.file, flags)
	// As "e2e run" would have recorded it, which takes it up again.
	c.Flags["create"], c.Flags["name"] = []string{"true"}, []string{flags.Name}
	if c.Cluster != nil {
		c.Runtime = c.Cluster.Runtime
		if c.Cluster.KubernetesVersion != "" {
			c.Flags["kubernetes-version"] = []string{c.Cluster.KubernetesVersion}
		}
	}
	if _, given := c.Flags["expectations"]; !given {
		c.Flags["expectations"] = opts.expectations
	}
	c.Resumed = []string{"kluster", "e2e", "run", "--resume", "--report-dir", filepath.Join(opts.Dir, c.Name)}
	return c
}

var notInLabels = regexp.MustCompile(`[^a-z0-9]+`)

// label is a value as a part of names of clusters and folders: "cri-o", "v1-37-3", "hardened-true".
func (f matrixField) label(value string) string {
	if _, err := strconv.ParseBool(value); err == nil {
		value = f.name[strings.LastIndex(f.name, ".")+1:] + "-" + value
	}
	return notInLabels.ReplaceAllString(strings.ToLower(value), "-")
}
