package cri

import (
	"maps"
	"reflect"
)

// containerdSchema says how the configuration of an older containerd differs.
type containerdSchema struct {
	// onePlugin is true if only the CRI plugin of version 2 exists.
	onePlugin bool
	// oneBinDir is true if CNI has bin_dir instead of bin_dirs.
	oneBinDir bool
	// noDefaultHosts is true if registry.config_path has no default.
	noDefaultHosts bool
	// noStatsPeriod is true if containerd does not collect statistics in the background.
	noStatsPeriod bool
}

func (s Settings) containerdSchema() containerdSchema { return s.Versions.seriesOf(Containerd).schema }

// asVersion2 converts a containerd configuration from version 3 to version 2, which all releases read.
// Scripts written for kind append version 2 settings, which would have no effect next to their
// version 3 equivalents.
func asVersion2(conf tomlTree, schema containerdSchema) tomlTree {
	plugins := tableIn(conf, "plugins")
	runtime, images := tableIn(plugins, pluginRuntime), tableIn(plugins, pluginImages)
	dropDefaults(runtime, images, schema)
	if schema.oneBinDir {
		keepFirstBinDir(tableIn(runtime, "cni"))
	}

	old, containerd := tomlTree{}, tomlTree{}
	maps.Copy(old, tableIn(plugins, pluginGRPC))
	maps.Copy(containerd, tableIn(runtime, "containerd"))
	delete(runtime, "containerd")
	move(old, runtime, "cni", "restrict_oom_score_adj", "disable_apparmor", "tolerate_missing_hugetlb_controller")
	move(old, images, "registry")
	move(containerd, images, "snapshotter", "discard_unpacked_layers", "disable_snapshot_annotations")
	if pinned := tableIn(images, "pinned_images"); pinned["sandbox"] != nil && (len(pinned) == 1 || schema.onePlugin) {
		old["sandbox_image"] = pinned["sandbox"]
		delete(images, "pinned_images")
	}
	old["containerd"] = containerd
	if schema.onePlugin {
		joinPlugins(old, runtime, images)
	}

	merge(conf, tomlTree{"version": int64(2), "plugins": tomlTree{pluginGRPC: old}})
	dropEmpty(plugins, pluginRuntime, pluginImages)
	return conf
}

// joinPlugins moves all remaining settings to the CRI plugin of version 2.
func joinPlugins(old, runtime, images tomlTree) {
	delete(runtime, "stats_collect_period") // a duration; the images plugin has the older setting of this name
	for _, plugin := range []tomlTree{runtime, images} {
		maps.Copy(old, plugin)
		clear(plugin)
	}

	handlers := tableIn(old, "containerd", "runtimes")
	for name := range handlers {
		if handler := tableIn(handlers, name); handler["sandboxer"] != nil {
			handler["sandbox_mode"] = handler["sandboxer"]
			delete(handler, "sandboxer")
		}
	}
}

func keepFirstBinDir(cni tomlTree) {
	if dirs := texts(cni["bin_dirs"]); len(dirs) > 0 {
		cni["bin_dir"] = dirs[0]
	}
	delete(cni, "bin_dirs")
}

// dropDefaults removes tables that only repeat containerd's defaults, so that users can append
// their own versions of those tables. TOML forbids defining a table twice.
func dropDefaults(runtime, images tomlTree, schema containerdSchema) {
	if reflect.DeepEqual(runtime["cni"], defaultCNI()) {
		delete(runtime, "cni")
	}
	if registry := tableIn(images, "registry"); registry["config_path"] == containerdHosts && !schema.noDefaultHosts {
		delete(registry, "config_path")
	}
	dropEmpty(images, "registry")
}

func move(to, from tomlTree, keys ...string) {
	for _, key := range keys {
		if value, ok := from[key]; ok {
			to[key] = value
			delete(from, key)
		}
	}
}

func dropEmpty(t tomlTree, keys ...string) {
	for _, key := range keys {
		if len(tableIn(t, key)) == 0 {
			delete(t, key)
		}
	}
}
