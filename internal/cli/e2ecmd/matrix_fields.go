package e2ecmd

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// matrixField is a cluster configuration field whose value differs between the runs of a matrix.
type matrixField struct {
	// name is the field name as the user typed it. It also appears in the reports.
	name   string
	values []string
	flag   string // the flag that specified the field, for error messages
}

// fieldFlag is an "e2e run" flag that sets a configuration field.
type fieldFlag struct {
	flag  string
	value func(*clusterconfig.Flags) *string
	known func(string) error // validates a value; may be nil
}

// fieldFlags maps configuration fields to the flags that set them. Other fields are set with --set.
var fieldFlags = map[string]fieldFlag{
	"runtime": {
		"runtime", func(f *clusterconfig.Flags) *string { return &f.Runtime },
		func(text string) error { return checkRuntime(text, "") },
	},
	"ociRuntime": {
		"oci-runtime", func(f *clusterconfig.Flags) *string { return &f.OCIRuntime },
		func(text string) error { return checkRuntime("", text) },
	},
	"kubernetesVersion": {"kubernetes-version", func(f *clusterconfig.Flags) *string { return &f.KubernetesVersion }, nil},
}

func checkRuntime(runtime, oci string) error {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	_, err = catalog.KnownRuntimes().Parse(runtime, oci)
	return err
}

// fieldAliases maps other spellings of fields to their paths in a configuration file.
var fieldAliases = map[string]string{
	"oci-runtime": "ociRuntime", "kubernetes": "kubernetesVersion", "kubernetes-version": "kubernetesVersion",
	"cni": "networking.cni", "kube-proxy": "networking.kubeProxyMode", "ip-family": "networking.ipFamily",
	"api-balancer": "networking.apiBalancer", "image-from": "imageFrom", "kubeadm-defaults": "kubeadmDefaults",
}

// path returns the field's path in a configuration file.
func (f matrixField) path() string { return cmp.Or(fieldAliases[f.name], f.name) }

// fixedFields returns the fields that flags set for all runs, with those flags.
func (o *e2eMatrixOptions) fixedFields() map[string]string {
	fixed := map[string]string{}
	if o.flags.KubernetesVersion != "" {
		fixed["kubernetesVersion"] = "--kubernetes-version"
	}
	for _, setting := range o.flags.Set {
		path, _, _ := strings.Cut(setting, "=")
		fixed[path] = "--set " + setting
	}
	for _, arg := range o.components {
		name, _, _ := strings.Cut(arg, "=")
		fixed[componentField+name] = "--component " + arg
	}
	return fixed
}

// matrixFields parses --over and its shorthands, --runtimes and --oci-runtimes. Without --over, the
// matrix always varies the container runtime.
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
		fields = append(fields, matrixField{name, xslices.Map(strings.Split(values, ","), strings.TrimSpace), "--over " + text})
	}
	for i, f := range fields {
		if slices.ContainsFunc(fields[:i], func(other matrixField) bool { return other.path() == f.path() }) {
			return nil, command.UsageError(cmd, "%s: duplicate field %s", f.flag, f.name)
		}
		if flag := o.fixed[f.path()]; flag != "" {
			return nil, command.UsageError(cmd, "%s conflicts with %s, which sets %s for each run", flag, f.flag, f.name)
		}
		if err := f.check(); err != nil {
			return nil, command.UsageError(cmd, "%s: %w", f.flag, err)
		}
	}
	return fields, nil
}

func (f matrixField) check() error {
	if len(f.values) == 0 {
		return errors.New("at least one value is required")
	}
	for i, value := range f.values {
		if value == "" {
			return errors.New("values must not be empty (example: --over cni=default,none)")
		}
		if slices.Contains(f.values[:i], value) {
			return fmt.Errorf("duplicate value %s", value)
		}
		if known := fieldFlags[f.path()].known; known != nil {
			if err := known(value); err != nil {
				return err
			}
		}
		if arg := f.componentArg(value); arg != "" {
			if _, err := parseComponents([]string{arg}); err != nil {
				return err
			}
		}
	}
	return nil
}

// componentField is the prefix of --over fields that compare builds, such as "component.kubelet".
const componentField = "component."

// componentArg returns the --component argument (NAME=PATH) for a matrix value that is the path of
// a user-supplied binary. For any other value, it returns "".
func (f matrixField) componentArg(value string) string {
	name, ok := strings.CutPrefix(f.name, componentField)
	if !ok || value == "stock" {
		return ""
	}
	return name + "=" + absolute(value)
}

// combinations returns the Cartesian product of the field values.
func combinations(a *app, opts *e2eMatrixOptions) []e2erun.Combination {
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
	var all []e2erun.Combination
	for i, name := range combinationNames(opts.fields, chosen) {
		all = append(all, combination(a, opts, name, chosen[i]))
	}
	return all
}

// combinationNames returns a distinct name for each list of field values.
func combinationNames(fields []matrixField, chosen [][]string) []string {
	var names []string
	for _, values := range chosen {
		var labels []string
		for i, f := range fields {
			labels = append(labels, f.label(values[i]))
		}
		plain := strings.Join(labels, "-")
		name := plain
		for n := 2; slices.Contains(names, name); n++ { // different values may have the same label
			name = fmt.Sprint(plain, "-", n)
		}
		names = append(names, name)
	}
	return names
}

// maxClusterName leaves room for "-control-plane-1" in a host name of 63 characters.
const maxClusterName = 47

// shortName replaces the end of a cluster name that is too long with a hash.
func shortName(name string) string {
	if len(name) <= maxClusterName {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	suffix := fmt.Sprintf("-%x", sum[:3])
	return strings.TrimRight(name[:maxClusterName-len(suffix)], "-.") + suffix
}

// combination configures one run of the matrix, in which opts.fields[i] is set to values[i].
func combination(a *app, opts *e2eMatrixOptions, name string, values []string) e2erun.Combination {
	c := e2erun.Combination{Name: name, Fields: map[string]string{}, Flags: maps.Clone(opts.given), Command: append(slices.Clone(opts.Command), "--create")}
	flags := opts.flags
	flags.Set = slices.Clone(flags.Set)
	components := opts.given["component"]
	for i, f := range opts.fields {
		value := values[i]
		c.Fields[f.name] = value
		own, ok := fieldFlags[f.path()]
		switch {
		case ok:
			*own.value(&flags) = value
			c.Flags[own.flag] = []string{value}
		case strings.HasPrefix(f.name, componentField):
			own.flag, value = "component", f.componentArg(value)
			if value == "" {
				continue
			}
			components = append(slices.Clone(components), value)
			c.Flags["component"] = components
		default:
			own.flag, value = "set", f.path()+"="+value
			flags.Set = append(flags.Set, value)
			c.Flags["set"] = flags.Set
		}
		c.Command = append(c.Command, "--"+own.flag, value)
	}
	flags.Name = shortName(flags.Name + "-" + c.Name)
	c.Runtime = cri.NameOf(flags.Runtime)
	c.Components, c.Refused = parseComponents(components)
	if c.Refused == nil {
		c.Cluster, c.Refused = resolveCluster(a, nil, opts.file, flags)
	}
	if opts.mayRename {
		c.Renamed = func(name string) (*clusterconfig.Cluster, error) {
			renamed := flags
			renamed.Name = shortName(name)
			return resolveCluster(a, nil, opts.file, renamed)
		}
	}
	// Record the flags as "e2e run" would, so that "e2e run --resume" can continue this run.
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

// label formats a field value for use in cluster and directory names, such as "containerd-1-7",
// "v1-37-3" or "hardened-true".
func (f matrixField) label(value string) string {
	if f.componentArg(value) != "" { // a path may be long, and two may have the same base name
		local := xslices.Filter(f.values, func(v string) bool { return f.componentArg(v) != "" })
		if len(local) == 1 {
			return "local"
		}
		return fmt.Sprint("local-", slices.Index(local, value)+1)
	}
	if _, err := strconv.ParseBool(value); err == nil {
		value = f.name[strings.LastIndex(f.name, ".")+1:] + "-" + value
	}
	label := notInLabels.ReplaceAllString(strings.ToLower(value), "-")
	return cmp.Or(strings.TrimSuffix(label, "-"), "empty") // a cluster name must not end with "-"
}
