package cri

import (
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	containerdSocket = "unix:///run/containerd/containerd.sock"
	containerdRoot   = "/var/lib/containerd"
)

var containerdDaemon = Supervisor{Containerd, "containerd.service", []string{"containerd", "--version"}}

var containerd = Runtime{
	Name:               Containerd,
	ReportedName:       "containerd",
	Socket:             containerdSocket,
	Products:           []string{Containerd},
	Supervisor:         containerdDaemon,
	Units:              []string{"containerd.service"},
	LogUnits:           []string{"containerd.service"},
	Configure:          configureContainerd,
	Needs:              containerdNeeds,
	Patchable:          ContainerdConfig,
	DefaultSpecCommand: []string{"ctr", "oci", "spec"},
	InventoryCommand:   script("load/containerd.sh"),
	LoadCommand:        []string{"kluster-containerd"},
	ImportCommand:      []string{"ctr", "-n", "k8s.io", "images", "import", "-"},
	PinCommand:         []string{"sh", "-ec", `for image; do ctr -n k8s.io images label "$image" io.cri-containerd.pinned=pinned; done`, "sh"},
	CheckCommand:       []string{"containerd", "config", "dump"},
	TagCommand:         append(script("load/containerd-tag.sh"), "sh"),
	ReadFunctions:      scriptText("read/containerd.sh"),
	CrictlCommand:      []string{"crictl", "--runtime-endpoint", containerdSocket},
	Mirrors:            Mirrors{Files: containerdMirrors, Glob: containerdHosts + "/*/hosts.toml"},
	StateDir:           containerdRoot,
	Volumes:            []string{containerdRoot},
	Store: Store{
		Fill: scriptText("fill/containerd.sh"),
		Parts: []string{
			"io.containerd.metadata.v1.bolt", "io.containerd.content.v1.content", "io.containerd.snapshotter.v1.overlayfs",
		},
		// Every pod needs pause, and Kubernetes' own tests of user namespaces run busybox.
		Unlinked: []string{"fs/pause", "fs/bin/busybox"},

		Layers: "io.containerd.snapshotter.v1.overlayfs/snapshots",
		Blobs:  "io.containerd.content.v1.content/blobs/sha256",
		Copied: []string{"io.containerd.snapshotter.v1.overlayfs/metadata.db", "io.containerd.metadata.v1.bolt/meta.db"},
	},
	SupportsRuntimeClasses: true,
	SupportsSandboxes:      true,
	AcceptsDigestNames:     true,
	MountableSockets:       []string{"/run/containerd/containerd.sock", "/run/nri/nri.sock"},
	MountableDirs:          []string{"/run/containerd", "/run/nri", "/var/lib/containerd", "/etc/containerd"},
	ConfigLocations:        []string{"/etc/containerd"},
	features: Features{
		CDI: true, NRI: true, ImageVolumes: true, UserNamespaces: true,
		Capabilities: dockerCapabilities, LowPorts: true, Ping: true, DeclaredVolumes: true, ShortNames: true,
		LogFormat: criLogFormat,
	},
}

// containerdConfig is the path of containerd's configuration file.
const containerdConfig = containerdconf.MainFile

const (
	pluginRuntime = containerdconf.PluginRuntime
	pluginImages  = containerdconf.PluginImages
	pluginGRPC    = containerdconf.PluginV2
)

func configureContainerd(s Settings) ([]nodespec.File, error) {
	conf, err := containerdTree(s)
	if err != nil {
		return nil, err
	}
	files := takeHosts(conf)
	trees := map[string]tomlTree{containerdConfig: asVersion2(conf, s.containerdSchema())}
	for _, o := range s.allOCI() {
		if o.Sandbox != nil && o.Sandbox.Config != nil {
			trees[o.Sandbox.File] = o.Sandbox.Config(s)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(trees)) {
		text, err := encodeTOML(trees[path])
		if err != nil {
			return nil, err
		}
		files = append(files, nodespec.File{Path: path, Mode: 0o644, Data: text})
	}
	return append(files, crictlFile(containerdSocket)), nil
}

// containerdTree returns the patched configuration in version 3 format. Package clusterconfig has
// already converted the patches to that version.
func containerdTree(s Settings) (tomlTree, error) {
	base := tomlTree{
		"version": int64(3),
		"plugins": tomlTree{pluginRuntime: containerdRuntime(s), pluginImages: containerdImages(s)},
	}
	return patched(base, s.Patches, s.JSONPatches)
}

// handlers returns a node's runtime handlers: one per OCI runtime, plus "test-handler". The
// Kubernetes conformance tests use "test-handler", which is an alias of the default handler.
func handlers(s Settings) tomlTree {
	handler := func(o OCI) tomlTree {
		if o.Sandbox != nil {
			return o.Sandbox.handler()
		}
		options := tomlTree{"SystemdCgroup": s.CgroupDriver == Systemd}
		// kluster's wrapper drops capabilities that the node lacks. containerd handles other limits.
		if binary := o.binary(s.LacksCaps); binary != runc.Binary {
			options["BinaryName"] = binary
		}
		h := tomlTree{"runtime_type": "io.containerd.runc.v2", "options": options}
		if s.BaseSpec != "" {
			h["base_runtime_spec"] = s.BaseSpec
		}
		return h
	}
	all := tomlTree{"test-handler": handler(s.defaultOCI())}
	for _, o := range s.allOCI() {
		all[o.Name] = handler(o)
	}
	return all
}

func (x *Sandbox) handler() tomlTree {
	if x.Path != "" {
		return tomlTree{"runtime_type": x.Type, "runtime_path": x.Path}
	}
	h := tomlTree{"runtime_type": x.Type, "options": tomlTree{"TypeUrl": x.Type + ".options", "ConfigPath": x.File}}
	if x.KVM { // a VM cannot use the node's devices, even for privileged containers
		h["privileged_without_host_devices"] = true
	}
	return h
}

func containerdRuntime(s Settings) tomlTree {
	t := tomlTree{
		"restrict_oom_score_adj":              s.RestrictOOM,
		"disable_apparmor":                    true,
		"tolerate_missing_hugetlb_controller": true,
		"containerd":                          tomlTree{"default_runtime_name": s.defaultOCI().Name, "runtimes": handlers(s)},
		"cni":                                 defaultCNI(),
	}
	if !s.Untuned && !s.containerdSchema().noStatsPeriod {
		t["stats_collect_period"] = "10s" // match the kubelet; the default wakes every shim each second
	}
	return t
}

// defaultCNI returns containerd's default CNI settings. JSON patches need these keys to exist.
func defaultCNI() tomlTree {
	return tomlTree{"bin_dirs": []any{"/opt/cni/bin"}, "conf_dir": "/etc/cni/net.d"}
}

func containerdImages(s Settings) tomlTree {
	t := tomlTree{
		"snapshotter":             "overlayfs",
		"discard_unpacked_layers": true,
		"registry":                tomlTree{"config_path": containerdHosts},
	}
	if s.PauseImage != "" {
		t["pinned_images"] = tomlTree{"sandbox": s.PauseImage}
	}
	return t
}
