package cri

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"

	"github.com/pelletier/go-toml/v2"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/limit"
)

// tomlTree is an untyped TOML table, since patches may set any field that the runtime supports.
type tomlTree = map[string]any

// patched merges the given TOML documents into base, and then applies the RFC 6902 patches.
func patched(base tomlTree, merges, jsonPatches []string) (tomlTree, error) {
	for i, text := range merges {
		var over tomlTree
		if err := toml.Unmarshal([]byte(text), &over); err != nil {
			return nil, fmt.Errorf("reading runtime patch %d as TOML: %w", i+1, err)
		}
		merge(base, over)
	}
	for i, text := range jsonPatches {
		var err error
		if base, err = applyJSON(base, text); err != nil {
			return nil, fmt.Errorf("applying runtime JSON patch %d: %w", i+1, err)
		}
	}
	return base, nil
}

func encodeTOML(tree tomlTree) ([]byte, error) {
	var out bytes.Buffer
	if err := toml.NewEncoder(&out).SetIndentTables(true).Encode(tree); err != nil {
		return nil, fmt.Errorf("encoding runtime configuration: %w", err)
	}
	return out.Bytes(), nil
}

// merge merges its second argument into base. Tables merge recursively, nil removes a key, and other values are
// replaced.
func merge(base, over tomlTree) {
	for key, value := range over {
		below, isTable := base[key].(tomlTree)
		above, wantsTable := value.(tomlTree)
		switch {
		case isTable && wantsTable:
			merge(below, above)
		case value == nil:
			delete(base, key)
		default:
			base[key] = value
		}
	}
}

func applyJSON(base tomlTree, text string) (tomlTree, error) {
	ops, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		return nil, err
	}
	doc, err := json.Marshal(base)
	if err != nil {
		return nil, err
	}
	if doc, err = limit.Patch(doc, ops); err != nil {
		return nil, err
	}
	var out tomlTree
	if err := json.Unmarshal(doc, &out); err != nil {
		return nil, err
	}
	return integers(out).(tomlTree), nil
}

// integers converts whole JSON numbers back to integers. TOML distinguishes 3 from 3.0, and
// containerd rejects version = 3.0.
func integers(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			v[key] = integers(value)
		}
	case []any:
		for i, value := range v {
			v[i] = integers(value)
		}
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < 1<<53 {
			return int64(v)
		}
	}
	return v
}
