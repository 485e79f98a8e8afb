// Package containerdconf reads containerd's configuration files as containerd does, and adds the settings that
// a node needs without changing the user's files.
package containerdconf

import (
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
)

// Version 2 of containerd's configuration has a single CRI plugin, which version 1 calls "cri". Version 3
// splits it into three, of which the streaming server keeps the name.
const (
	PluginV1      = "cri"
	PluginV2      = "io.containerd.grpc.v1.cri"
	PluginImages  = "io.containerd.cri.v1.images"
	PluginRuntime = "io.containerd.cri.v1.runtime"
)

// move maps a CRI setting from its path in version 2 to its path in version 3. "*" matches any key.
type move struct{ from, plugin, to string }

// moves leaves out the settings that move to the runtime plugin under the same name.
var moves = []move{
	{"sandbox_image", PluginImages, "pinned_images/sandbox"},
	{"registry", PluginImages, "registry"},
	{"image_decryption", PluginImages, "image_decryption"},
	{"max_concurrent_downloads", PluginImages, "max_concurrent_downloads"},
	{"image_pull_progress_timeout", PluginImages, "image_pull_progress_timeout"},
	{"image_pull_with_sync_fs", PluginImages, "image_pull_with_sync_fs"},
	{"stats_collect_period", PluginImages, "stats_collect_period"},
	{"containerd/snapshotter", PluginImages, "snapshotter"},
	{"containerd/disable_snapshot_annotations", PluginImages, "disable_snapshot_annotations"},
	{"containerd/discard_unpacked_layers", PluginImages, "discard_unpacked_layers"},
	{"containerd/runtimes/*/sandbox_mode", PluginRuntime, "containerd/runtimes/*/sandboxer"},
	{"cni/bin_dir", PluginRuntime, "cni/bin_dirs"},
	{"disable_tcp_service", PluginV2, "disable_tcp_service"},
	{"stream_server_address", PluginV2, "stream_server_address"},
	{"stream_server_port", PluginV2, "stream_server_port"},
	{"stream_idle_timeout", PluginV2, "stream_idle_timeout"},
	{"enable_tls_streaming", PluginV2, "enable_tls_streaming"},
	{"x509_key_pair_streaming", PluginV2, "x509_key_pair_streaming"},
}

// CRIKey returns the key of a CRI setting in version 2.
func CRIKey(path ...string) tomlkeys.Key {
	return slices.Concat(tomlkeys.Key{"plugins", PluginV2}, path)
}

// isOldCRI reports whether a key is in the CRI plugin of version 1 or 2.
func isOldCRI(key tomlkeys.Key) bool {
	return len(key) > 2 && key[0] == "plugins" && (key[1] == PluginV2 || key[1] == PluginV1)
}

// AsVersion3 returns the key that a setting has in version 3.
func AsVersion3(key tomlkeys.Key) tomlkeys.Key {
	if !isOldCRI(key) {
		return key
	}

	path := key[2:]
	for _, m := range moves {
		from := strings.Split(m.from, "/")
		if !path.Within(from) {
			continue
		}
		to := strings.Split(m.to, "/")
		if i := slices.Index(to, "*"); i >= 0 {
			to[i] = path[i]
		}
		return slices.Concat(tomlkeys.Key{"plugins", m.plugin}, to, path[len(from):])
	}
	return slices.Concat(tomlkeys.Key{"plugins", PluginRuntime}, path)
}

// SettingAsVersion3 is like AsVersion3, and also converts the value.
func SettingAsVersion3(s tomlkeys.Setting) tomlkeys.Setting {
	dir, isText := s.Value.(string)
	if isText && isOldCRI(s.Key) && slices.Equal(s.Key[2:], tomlkeys.Key{"cni", "bin_dir"}) {
		s.Value = []any{dir}
	}
	s.Key = AsVersion3(s.Key)
	return s
}

// inVersion converts a key of version 2 to the given version.
func inVersion(key tomlkeys.Key, version int64) tomlkeys.Key {
	switch {
	case version >= 3:
		return AsVersion3(key)
	case version == 1 && isOldCRI(key):
		return slices.Concat(tomlkeys.Key{"plugins", PluginV1}, key[2:])
	}
	return key
}

// Means reports whether a key of any version is at or below another one.
func Means(key, other tomlkeys.Key) bool { return AsVersion3(key).Within(AsVersion3(other)) }
