package cri

import (
	"maps"
	"reflect"
)

// asVersion2 converts a containerd configuration from version 3 to version 2. Scripts written for
// kind append version 2 settings, which would have no effect next to their version 3 equivalents.
func asVersion2(conf tomlTree) tomlTree {
	plugins := tableIn(conf, "plugins")
	runtime, images := tableIn(plugins, pluginRuntime), tableIn(plugins, pluginImages)
	dropDefaults(runtime, images)
	old, containerd := tomlTree{}, tomlTree{}
	maps.Copy(old, tableIn(plugins, pluginGRPC))
	maps.Copy(containerd, tableIn(runtime, "containerd"))
	delete(runtime, "containerd")
	move(old, runtime, "cni", "restrict_oom_score_adj", "disable_apparmor", "tolerate_missing_hugetlb_controller")
	move(old, images, "registry")
	move(containerd, images, "snapshotter", "discard_unpacked_layers", "disable_snapshot_annotations")
	if pinned := tableIn(images, "pinned_images"); len(pinned) == 1 && pinned["sandbox"] != nil {
		old["sandbox_image"] = pinned["sandbox"]
		delete(images, "pinned_images")
	}
	old["containerd"] = containerd
	merge(conf, tomlTree{"version": int64(2), "plugins": tomlTree{pluginGRPC: old}})
	dropEmpty(plugins, pluginRuntime, pluginImages)
	return conf
}

// dropDefaults removes tables that only repeat containerd's defaults, so that users can append
// their own versions of those tables. TOML forbids defining a table twice.
func dropDefaults(runtime, images tomlTree) {
	if reflect.DeepEqual(runtime["cni"], defaultCNI()) {
		delete(runtime, "cni")
	}
	if registry := tableIn(images, "registry"); registry["config_path"] == containerdHosts {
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
