// Package cri describes the container runtimes that a node can run: their sockets, systemd units,
// configuration and commands. The descriptions are data, so other packages need no runtime-specific
// code.
package cri

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Default is the name of the default container runtime.
const Default = "containerd"

// SocketAnnotation is the annotation of a Node in which older versions of kubeadm look up its runtime.
const SocketAnnotation = "kubeadm.alpha.kubernetes.io/cri-socket"

// NRISocket is the path at which NRI plugins connect.
const NRISocket = "/var/run/nri/nri.sock"

// Runtime describes what all versions of a container runtime have in common. See Choice for the rest.
type Runtime struct {
	// Name identifies the runtime in configuration files and in node.json.
	Name string
	// ReportedName is the runtime's name in a Node's containerRuntimeVersion, such as "containerd" in
	// "containerd://2.4.2".
	ReportedName string
	// Products lists the software that makes up the runtime and whose version can be chosen.
	Products []string
	// Socket is the CRI endpoint as a URL ("unix:///run/...").
	Socket string
	// Supervisor is the daemon whose version determines the configuration.
	Supervisor Supervisor
	// Units are the runtime's systemd units in start order. Socket is ready once the last unit is
	// up. LogUnits are the units whose journals help with debugging.
	Units, LogUnits []string
	// Configure returns the files that must exist on a node before the runtime's units start.
	Configure func(Settings) ([]nodespec.File, error)
	// Needs returns the settings that kluster adds to the user's own files (containerd only).
	Needs func(Settings) (containerdconf.Needs, error)
	// Patchable is the file to which Settings.Patches apply.
	Patchable Patchable
	// DefaultSpecCommand prints the default OCI spec, which is the basis for Settings.BaseSpec. It is
	// nil if the runtime does not use a base spec.
	DefaultSpecCommand []string
	// CrictlCommand is crictl with the flags that select this runtime.
	CrictlCommand []string
	// InventoryCommand lists a node's images and layers, for imagestream.ParseInventory.
	InventoryCommand []string
	// LoadCommand imports an imagestream.Stream from stdin. The stream may omit layers that the node
	// already has. If the command fails or is killed, it imports no images.
	LoadCommand []string
	// ImportCommand is a slower fallback for streams that LoadCommand rejects. It may be nil.
	ImportCommand []string
	// PinCommand protects images from being pruned. The caller appends the image names. It is nil if
	// the runtime cannot protect images.
	PinCommand []string
	// CheckCommand fails if the runtime would not start with its configuration files.
	CheckCommand []string
	// TagCommand points a name at an image. The caller appends the image's ID and the name.
	TagCommand []string
	// HasBareImageIDs is true if the runtime reports image IDs without "sha256:".
	HasBareImageIDs bool
	// ReadFunctions is a bash script that defines functions for locating image content. See ReadScript.
	ReadFunctions string
	// AcceptsDigestNames is true if the runtime can import an image under a REPOSITORY@DIGEST name
	// without checking that the digest matches the image.
	AcceptsDigestNames bool
	// Mirrors describes how to configure registry mirrors.
	Mirrors Mirrors
	// StateDir is the directory that stores images and containers. Volumes lists the node
	// directories that must be mounted as volumes. Volumes[0] contains StateDir.
	StateDir string
	Volumes  []string
	// StateDirConfig returns a configuration file that sets the runtime's state directory to dir. It is
	// set only for runtimes that fail if StateDir is a symlink.
	StateDirConfig func(dir string) nodespec.File
	// Store describes the on-disk layout of the runtime's preloaded images.
	Store Store
	// FeatureGates are the kubelet feature gates that this runtime requires.
	FeatureGates []Gate
	// SupportsRuntimeClasses is true if a pod can choose its OCI runtime through a RuntimeClass, whose
	// handler is the OCI runtime's name. Otherwise, all pods use the node's default.
	SupportsRuntimeClasses bool
	// SupportsSandboxes is true if the runtime can use sandboxed OCI runtimes (see OCI.Sandbox).
	SupportsSandboxes bool
	// MountableSockets and MountableDirs are the paths through which a pod can use the runtime.
	MountableSockets, MountableDirs []string
	// ConfigLocations lists the files and directories from which the runtime reads its settings.
	ConfigLocations []string
	// Marker is a file by which a process can tell that it is in a container, or "".
	Marker string
	// features are those of the default version.
	features Features
	// PackagedOCI is the default OCI runtime of the runtime's packages, if that is not kluster's default.
	PackagedOCI string
	// KubeletArgs holds the kubelet flags that enable dockershim. It is nil for other runtimes.
	// dockershim is part of the kubelet, so its socket works only while the kubelet runs.
	KubeletArgs map[string]string
	// LastKubernetes is the last minor version that supports the runtime ("v1.23"), or "" for no limit.
	LastKubernetes string
}

// ReadScript returns a script preamble that defines these functions. Digests omit the "sha256:"
// prefix.
//
//	preloaded                    lists the IDs of all preloaded images, and possibly other IDs
//	config ID                    prints an image's configuration
//	layer CHAIN-ID DIFF-ID...    prints the directory of the last of these layers
func (r Runtime) ReadScript() string {
	return fmt.Sprintf("set -e\nimage_store=%s/%s snapshot_store=%s/%[2]s\n%[4]s", nodespec.StoreDir, r.Name, nodespec.SnapshotStoreDir, r.ReadFunctions)
}

// Crictl returns a crictl command line for this runtime.
func (r Runtime) Crictl(args ...string) []string { return slices.Concat(r.CrictlCommand, args) }

// InKubelet reports whether the runtime's CRI is built into the kubelet.
func (r Runtime) InKubelet() bool { return r.KubeletArgs != nil }

// Gate is a kubelet feature gate, with the first and the last minor version in which it can be set.
type Gate struct {
	Name        string
	Value       bool
	First, Last string
}

// KubeletGates returns the kubelet feature gates that the runtime requires in a Kubernetes version
// ("v1.36.3").
func (r Runtime) KubeletGates(kubernetes string) map[string]bool {
	minor := semver.MajorMinor(kubernetes)
	gates := map[string]bool{}
	for _, g := range r.FeatureGates {
		if semver.Compare(g.First, minor) <= 0 && semver.Compare(minor, g.Last) <= 0 {
			gates[g.Name] = g.Value
		}
	}
	return gates
}

// Store describes how a runtime's preloaded images are stored in a node image and used by nodes.
type Store struct {
	// Fill is the shell script that preloads the images from the OCI layout at /images. It runs as
	// root in a container that has the runtime's binaries. Its arguments are the images to protect
	// from garbage collection.
	Fill string
	// Parts lists the files and directories that make up the runtime's image store. All paths in this
	// struct are relative to StateDir.
	Parts []string
	// Layers is the directory of image layers, and Blobs is the directory of other immutable files. A
	// node symlinks the entries of both into its own image store. It copies the paths in Copied, in
	// order; the store is complete once the last path exists.
	Layers, Blobs string
	Copied        []string
	// Inner is the subdirectory that holds a layer's files, if any. Nodes symlink only this
	// subdirectory, because the layer's own directory must be writable.
	Inner string
	// Unlinked lists files, relative to a layer. A layer that has one of them is copied, because a pod
	// with a user namespace needs an ID-mapped mount of its layers, and the node image is on an
	// overlay, which cannot be ID-mapped.
	Unlinked []string
	// InPlace is true if the runtime can read preloaded images directly from the node image.
	InPlace bool
	// AdoptCommand creates the store in a running node, from the layers that another runtime has unpacked.
	// It reads a runtimestore.Adoption from stdin. It is nil if the store must come from a node image.
	AdoptCommand []string
}

// Unit returns the systemd unit of the runtime that starts last.
func (r Runtime) Unit() string { return r.Units[len(r.Units)-1] }

// The cgroup drivers.
const (
	Cgroupfs = "cgroupfs"
	Systemd  = "systemd"
)

// The reasons for which kluster overrides the user's settings in all runtimes.
const (
	WhyCgroupDriver = "the runtime must use the kubelet's cgroup driver"
	WhyDefaultOCI   = "you have chosen another OCI runtime for the node"
)

// ForcesOCI reports whether a node's OCI runtime overrides the default in the user's files.
func ForcesOCI(node nodespec.Node) bool {
	oci, err := GetOCI(node.OCIRuntime)
	return err == nil && oci.Sandbox == nil && (node.IsOCIChosen || oci.Name != Runc)
}

var table = []Runtime{containerd, dockerd, crio}

// legacy lists the runtimes that only older Kubernetes versions support.
var legacy = []Runtime{dockershim}

func known() []Runtime { return slices.Concat(table, legacy) }

// Get returns the runtime with the given name, or the default runtime for "".
func Get(name string) (Runtime, error) {
	name = cmp.Or(name, Default)
	all := known()
	i := slices.IndexFunc(all, func(r Runtime) bool { return r.Name == name })
	if i < 0 {
		return Runtime{}, fmt.Errorf("unknown container runtime %q (known: %s)", name, strings.Join(Known(), ", "))
	}
	return all[i], nil
}

// Reported describes the runtime at a Node's containerRuntimeVersion, such as "docker://28.5.2".
func Reported(version string) (Choice, bool) {
	name, _, _ := strings.Cut(version, "://")
	i := slices.IndexFunc(table, func(r Runtime) bool { return r.ReportedName == name })
	if i < 0 {
		return Choice{}, false
	}
	return Choice{Runtime: table[i], OCI: runc, Versions: Versions{name: FindVersion(version)}}, true
}

// Names returns the names of the runtimes that current Kubernetes versions support, the default
// first.
func Names() []string { return namesOf(table) }

// Known is like Names, but includes runtimes that only older Kubernetes versions support.
func Known() []string { return namesOf(known()) }

func namesOf(runtimes []Runtime) []string {
	names := make([]string, len(runtimes))
	for i, r := range runtimes {
		names[i] = r.Name
	}
	return names
}

// Volumes returns the directories that the named runtimes need as volumes, without duplicates.
func Volumes(names ...string) []string {
	var all []string
	for _, r := range known() {
		for _, v := range r.Volumes {
			if slices.Contains(names, r.Name) && !slices.Contains(all, v) {
				all = append(all, v)
			}
		}
	}
	return all
}

// Settings are the inputs to a runtime's configuration.
type Settings struct {
	// Versions has the full version of the runtime's Supervisor, if it is known.
	Versions Versions
	// CgroupDriver is the kubelet's. It overrides the user's settings.
	CgroupDriver string
	// ForcesOCI is true if the first of OCI overrides the default in the user's settings.
	ForcesOCI bool
	// PauseImage is the sandbox image, or "" for the runtime's default.
	PauseImage string
	// OCI lists the node's OCI runtimes. The first is the default.
	OCI []OCI
	// RestrictOOM is true if processes on the node cannot lower their oom_score_adj. The runtime
	// must then not try to lower it. NoHugetlb is true if the hugetlb cgroup controller is missing.
	RestrictOOM, NoHugetlb bool
	// LacksCaps is true if the node lacks some Linux capabilities. Privileged containers request all
	// capabilities, so a wrapper around the OCI runtime (OCI.Shim) must drop the missing ones.
	LacksCaps bool
	// Untuned turns off kluster's tuning of the runtime. Settings that the runtime needs to work
	// inside a node still apply.
	Untuned bool
	// BaseSpec is the path of the base OCI spec for containers, or "" for the default (containerd
	// only). Hook is an optional command to run after a container is created (CRI-O only).
	BaseSpec string
	Hook     []string
	// Store is the directory of preloaded images. SnapshotStore is the directory of images restored
	// from a snapshot. Only runtimes that read images in place (CRI-O) use them.
	Store, SnapshotStore string
	// Bridge is the network of containers outside pods (Docker Engine only). The zero value turns it off.
	Bridge Bridge
	// Patches are merged into the runtime's Patchable file, and then JSONPatches (RFC 6902, as JSON or
	// YAML) are applied.
	Patches, JSONPatches []string
}

// restricted reports whether the node lacks a kernel feature or privilege that containers may
// request.
func (s Settings) restricted() bool { return s.RestrictOOM || s.NoHugetlb || s.LacksCaps }

//go:embed fill load read
var scripts embed.FS

// scriptText returns an embedded shell script, and panics if the name is unknown. It is called
// during package initialization, so a wrong name fails at startup.
func scriptText(name string) string {
	text, err := scripts.ReadFile(name)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// script returns the command line that runs an embedded shell script.
func script(name string) []string { return []string{"sh", "-c", scriptText(name)} }

// crictlFile returns the crictl configuration for a CRI socket.
func crictlFile(socket string) nodespec.File {
	text := fmt.Sprintf("runtime-endpoint: %s\nimage-endpoint: %s\ntimeout: 10\n", socket, socket)
	return textFile(CrictlConfig, text)
}

// CrictlConfig is the configuration file of crictl.
const CrictlConfig = "/etc/crictl.yaml"

func textFile(path, text string) nodespec.File {
	return nodespec.File{Path: path, Mode: 0o644, Data: []byte(text)}
}
