package cri

import (
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	crioListen = "/var/run/crio/crio.sock"
	crioSocket = "unix://" + crioListen
)

var crio = Runtime{
	Name:             CRIO,
	ReportedName:     "cri-o",
	Socket:           crioSocket,
	Products:         []string{CRIO},
	Supervisor:       Supervisor{CRIO, "crio.service", []string{"crio", "--version"}},
	Units:            []string{"crio.service"},
	LogUnits:         []string{"crio.service"},
	Configure:        configureCRIO,
	Patchable:        CRIOConfig,
	InventoryCommand: script("load/crio.sh"),
	LoadCommand:      script("load/crio-import.sh"),
	TagCommand:       []string{"kluster-images", "tag"},
	CheckCommand:     []string{"crio", "config"},
	HasBareImageIDs:  true,
	ReadFunctions:    scriptText("read/crio.sh"),
	CrictlCommand:    []string{"crictl", "--runtime-endpoint", crioSocket},
	Mirrors:          Mirrors{Files: crioMirrors},
	StateDir:         crioStorage,
	Volumes:          []string{"/var/lib/containers"},
	StateDirConfig:   crioStateAt,
	Store: Store{
		Fill:         scriptText("fill/crio.sh"),
		Parts:        []string{"overlay", "overlay-images", "overlay-layers", "storage.lock"},
		Copied:       []string{"overlay", "overlay-layers", "overlay-images"},
		InPlace:      true,
		AdoptCommand: []string{"kluster-images", "adopt"},
	},
	SupportsRuntimeClasses: true,
	MountableSockets:       []string{"/run/crio/crio.sock", "/run/nri/nri.sock"},
	MountableDirs:          []string{"/run/crio", "/run/containers", "/run/nri", "/var/lib/containers", "/etc/crio"},
	ConfigLocations:        []string{"/etc/crio", "/etc/containers", dockerCAs},
	Marker:                 "/run/.containerenv",
	PackagedOCI:            Crun,
	features: Features{
		CDI: true, NRI: true, ImageVolumes: true, UserNamespaces: true,
		// The release archive, the deb and the rpm take their unit from cri-o/packaging, not from CRI-O's contrib.
		OpenFiles: "1048576", LogFormat: criLogFormat, Mtab: true,
		Limitations: []string{"a pod's volume of type image cannot use a preloaded image (containers/storage#1864)"},
	},
}

const (
	crioStorage = "/var/lib/containers/storage"
	crioRun     = "/run/containers/storage"
	// crioRegistries is the registry configuration directory, which CRI-O watches for changes.
	crioRegistries = "/etc/containers/registries.conf.d"
	crioHooks      = "/etc/containers/oci/hooks.d"
)

func crioConf(s Settings) ([]byte, error) {
	base := tomlTree{"crio": tomlTree{
		"root": crioStorage, "runroot": crioRun, "storage_driver": "overlay",
		"log_dir": "/var/log/crio/pods",
		// Stop CRI-O from wiping its images after a crash or an upgrade. Killing a node loses no
		// writes, because they are in the host's page cache. An upgrade uses a new node image, which
		// has its own preloaded images.
		"version_file_persist": "", "clean_shutdown_file": "", "internal_repair": false,
		"api":     tomlTree{"listen": crioListen, "stream_address": "127.0.0.1", "stream_port": "0"},
		"runtime": crioRuntime(s),
		"image":   crioImage(s),
		"network": tomlTree{"network_dir": "/etc/cni/net.d", "plugin_dirs": []any{"/opt/cni/bin"}},
	}}
	conf, err := patched(base, s.Patches, s.JSONPatches)
	if err != nil {
		return nil, err
	}
	return encodeTOML(conf)
}

// CRIONeedsFile has the settings that override the user's. CRI-O reads its drop-ins in the order of their names.
const CRIONeedsFile = "/etc/crio/crio.conf.d/zz-kluster.conf"

func crioNeeds(s Settings) ([]byte, error) {
	runtime := tomlTree{"cgroup_manager": s.CgroupDriver}
	if s.CgroupDriver == Cgroupfs { // it cannot create a slice
		runtime["conmon_cgroup"] = "pod"
	}
	if s.ForcesOCI {
		runtime["default_runtime"] = s.defaultOCI().Name
	}
	for _, o := range s.allOCI() {
		if !slices.Contains(ociTable, o) { // it was added later, so an edited crio.conf lacks it
			tomlkeys.Put(runtime, tomlkeys.Key{"runtimes", o.Name}, crioHandler(s, o))
		}
	}
	return encodeTOML(tomlTree{"crio": tomlTree{"runtime": runtime}})
}

func configureCRIO(s Settings) ([]nodespec.File, error) {
	conf, err := crioConf(s)
	if err != nil {
		return nil, err
	}
	storage, err := encodeTOML(crioStores(s))
	if err != nil {
		return nil, err
	}
	needs, err := crioNeeds(s)
	if err != nil {
		return nil, err
	}
	files := []nodespec.File{
		{Path: CRIOConfig.File, Mode: 0o644, Data: conf},
		{Path: "/etc/containers/storage.conf", Mode: 0o644, Data: storage},
		textFile("/etc/containers/policy.json", `{"default": [{"type": "insecureAcceptAnything"}]}`+"\n"),
		textFile("/etc/containers/registries.conf", "unqualified-search-registries = ['docker.io']\n"),
		textFile(path.Join(crioRegistries, "kluster.conf"), crioLoopback),
		crictlFile(crioSocket),
		{Path: CRIONeedsFile, Mode: 0o644, Data: needs},
	}
	if len(s.Hook) == 0 {
		return files, nil
	}
	return append(files, crioHook(s.Hook)), nil
}

// crioLoopback allows plain HTTP for registries on the node's loopback address, as containerd and
// Docker do by default. Mirrors are configured in a separate file.
const crioLoopback = `[[registry]]
location = "localhost"
insecure = true
[[registry]]
location = "127.0.0.1"
insecure = true
`

// crioStateAt configures CRI-O with the resolved path of its storage directory, because runc
// rejects symlinks in a container's rootfs path.
func crioStateAt(dir string) nodespec.File {
	return textFile("/etc/crio/crio.conf.d/10-state.conf", "[crio]\nroot = "+encode.TOML(dir)+"\n")
}

// crioHandler runs conmon in the pod's cgroup, because systemd may not be available to create a separate cgroup.
func crioHandler(s Settings, o OCI) tomlTree {
	return tomlTree{
		"runtime_path": o.binary(s.restricted()), "runtime_type": "oci", "runtime_root": "/run/" + o.Name,
		"monitor_path": "/usr/bin/conmon", "monitor_cgroup": "pod",
	}
}

func crioRuntime(s Settings) tomlTree {
	runtimes := tomlTree{"test-handler": crioHandler(s, s.defaultOCI())}
	for _, o := range s.allOCI() {
		runtimes[o.Name] = crioHandler(s, o)
	}
	return tomlTree{
		"default_runtime": s.defaultOCI().Name, "runtimes": runtimes,
		"cgroup_manager": s.CgroupDriver, "conmon_cgroup": "pod",
		"pinns_path": "/usr/local/bin/pinns", "hooks_dir": []any{crioHooks},
		"selinux": false, "apparmor_profile": "unconfined",
		// Use the kernel's maximum and let the kubelet limit PIDs. Debian 12's crun rejects -1
		// (unlimited).
		"pids_limit": int64(4194304),
	}
}

func crioImage(s Settings) tomlTree {
	t := tomlTree{
		"signature_policy": "/etc/containers/policy.json", "auto_reload_registries": true,
		"pause_command": "/pause", // the image's entrypoint
	}
	if s.PauseImage != "" {
		t["pause_image"] = s.PauseImage
	}
	return t
}

// crioStores returns storage.conf, which both CRI-O and kluster-images read.
func crioStores(s Settings) tomlTree {
	options := tomlTree{}
	if stores := slices.DeleteFunc([]any{s.SnapshotStore, s.Store}, func(dir any) bool { return dir == "" }); len(stores) > 0 {
		options["additionalimagestores"] = stores
	}
	return tomlTree{"storage": tomlTree{
		"driver": "overlay", "graphroot": crioStorage, "runroot": crioRun, "options": options,
	}}
}

// crioHook returns an OCI hook that makes CRI-O run the given command for every new container.
func crioHook(command []string) nodespec.File {
	hook := map[string]any{
		"version": "1.0.0",
		"hook":    map[string]any{"path": command[0], "args": append([]string{path.Base(command[0])}, command[1:]...)},
		"when":    map[string]any{"always": true},
		"stages":  []string{"createContainer"},
	}
	return textFile(path.Join(crioHooks, "kluster.json"), string(encode.Indented(hook))+"\n")
}
