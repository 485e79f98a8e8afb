package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// arg is a command-line flag of a component. A flag may be repeated.
type arg struct{ name, value string }

// argLists names the configuration fields that contain flags. These fields are name/value lists in
// v1beta4, and maps in v1beta3.
var argLists = map[string]bool{"extraArgs": true, "kubeletExtraArgs": true}

// argsOf parses flags in list or map form. ok is false for any other value.
func argsOf(v any) (args []arg, ok bool) {
	switch v := v.(type) {
	case nil:
		return nil, true
	case object:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			args = append(args, arg{name, argValue(v[name])})
		}
		return args, true
	case []any:
		for _, e := range v {
			o, isObject := e.(object)
			if !isObject || str(o, "name") == "" {
				return nil, false
			}
			args = append(args, arg{str(o, "name"), argValue(o["value"])})
		}
		return args, true
	}
	return nil, false
}

// argValue formats a flag value. Numbers from JSON patches are written without an exponent, so that
// 8589934592 stays an integer.
func argValue(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(v)
}

// argList returns flags in v1beta4's list form.
func argList(args []arg) []any {
	list := []any{}
	for _, a := range args {
		list = append(list, object{"name": a.name, "value": a.value})
	}
	return list
}

// argMap returns flags in v1beta3's map form.
func argMap(args []arg) object {
	m := object{}
	for _, a := range args {
		m[a.name] = a.value
	}
	return m
}

// override merges two flag lists. A flag in the second list replaces all flags with the same name
// in base.
func override(base, over []arg) []arg {
	out := slices.DeleteFunc(slices.Clone(base), func(b arg) bool {
		return slices.ContainsFunc(over, func(o arg) bool { return o.name == b.name })
	})
	return append(out, over...)
}

// nulls returns the names of the flags that are null in v, which is a list or a map. In a patch,
// null removes a flag, but an empty value does not.
func nulls(v any) map[string]bool {
	names := map[string]bool{}
	switch v := v.(type) {
	case object:
		for name, value := range v {
			if value == nil {
				names[name] = true
			}
		}
	case []any:
		for _, e := range v {
			o, _ := e.(object)
			if value, given := o["value"]; given && value == nil {
				names[str(o, "name")] = true
			}
		}
	}
	return names
}

// without returns a copy of args that omits the named flags.
func without(args []arg, names map[string]bool) []arg {
	return slices.DeleteFunc(slices.Clone(args), func(a arg) bool { return names[a.name] })
}

func valueOf(args []arg, name string) (string, bool) {
	for _, a := range slices.Backward(args) {
		if a.name == name {
			return a.value, true
		}
	}
	return "", false
}

// setArg sets a flag in a component's extraArgs.
func setArg(component object, name, value string) {
	args, _ := argsOf(component["extraArgs"])
	component["extraArgs"] = argList(override(args, []arg{{name, value}}))
}

// JoinPairs formats a map as "a=1,b=2", sorted by key.
func JoinPairs[V any](m map[string]V) string {
	var pairs []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		pairs = append(pairs, fmt.Sprintf("%s=%v", k, m[k]))
	}
	return strings.Join(pairs, ",")
}
