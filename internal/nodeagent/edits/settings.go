package edits

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// Settings returns what the user has added to the configuration of a node's runtime.
func Settings(root string, node nodespec.Node, runtime cri.Runtime) []agentapi.Setting {
	var settings []agentapi.Setting
	if keys := patchedKeys(node, runtime.Patchable); len(keys) > 0 {
		settings = append(settings, agentapi.Setting{Source: runtime.Patchable.Field, Keys: keys})
	}

	for _, top := range runtime.SettingPaths() {
		for _, file := range filesIn(root, top) {
			if setting, found := settingIn(root, file); found && !isKlusters(file, runtime) {
				settings = append(settings, setting)
			}
		}
	}
	return settings
}

// isKlusters recognizes the files of kluster that have neither a mark nor a copy in WrittenDir.
func isKlusters(file string, runtime cri.Runtime) bool {
	isStateFile := runtime.StateDirConfig != nil && file == runtime.StateDirConfig("").Path
	return isStateFile || path.Base(file) == cri.OrderDropIn || path.Ext(file) == ".bak"
}

func settingIn(root, file string) (setting agentapi.Setting, found bool) {
	text, err := os.ReadFile(root + file)
	if err != nil || bytes.HasPrefix(text, []byte(cri.Mark)) {
		return setting, false
	}

	generated, err := os.ReadFile(root + WrittenDir + file)
	setting = agentapi.Setting{Source: file, IsEdit: err == nil}
	if bytes.Equal(text, generated) {
		return setting, false
	}

	// The keys of hosts.toml are URLs, and its path already names the registry.
	now, err := flatten(file, text)
	if err != nil || path.Base(file) == "hosts.toml" {
		return setting, true
	}

	before, _ := flatten(file, generated) // empty for a file that the user added
	setting.Keys = changedKeys(before, now)
	return setting, len(setting.Keys) > 0
}

// flatten returns the top-level values of a JSON file, or all values of a TOML file by their dotted keys.
func flatten(file string, text []byte) (map[string]any, error) {
	var tree map[string]any
	if path.Ext(file) == ".json" {
		err := json.Unmarshal(text, &tree)
		return tree, err
	}

	if err := toml.Unmarshal(text, &tree); err != nil {
		return nil, err
	}
	values := map[string]any{}
	addValues(values, "", tree)
	return values, nil
}

func addValues(values map[string]any, prefix string, table map[string]any) {
	for key, value := range table {
		if strings.Contains(key, ".") {
			key = strconv.Quote(key)
		}
		if inner, isTable := value.(map[string]any); isTable {
			addValues(values, prefix+key+".", inner)
		} else {
			values[prefix+key] = value
		}
	}
}

func changedKeys(before, now map[string]any) []string {
	all := map[string]any{}
	maps.Copy(all, before)
	maps.Copy(all, now)

	isSame := func(key string) bool { return reflect.DeepEqual(before[key], now[key]) }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), isSame)
}

// patchedKeys ignores errors, because a node with an invalid patch does not boot.
func patchedKeys(node nodespec.Node, config cri.Patchable) []string {
	var keys []string
	merges, jsonPatches := config.Of(node)
	for _, patch := range merges {
		values, _ := flatten(config.File, []byte(patch))
		delete(values, "version")
		keys = slices.AppendSeq(keys, maps.Keys(values))
	}

	for _, patch := range jsonPatches {
		var operations []struct{ Path string }
		_ = yaml.Unmarshal([]byte(patch), &operations)
		for _, operation := range operations {
			keys = append(keys, operation.Path)
		}
	}

	slices.Sort(keys)
	return slices.Compact(keys)
}
