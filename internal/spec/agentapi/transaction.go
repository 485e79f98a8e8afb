package agentapi

import "io/fs"

// Transaction is a change of a node's software that can be rolled back. Its value is the directory that holds the
// replaced files until the commit.
type Transaction string

// The transactions. A boot rolls back all but an upgrade, which the next command finishes instead.
const (
	UpgradeTransaction Transaction = "/var/lib/kubelet/kluster/before"
	SwapTransaction    Transaction = "/var/lib/kubelet/kluster/before-swap"
	BuildTransaction   Transaction = "/var/lib/kubelet/kluster/before-build"
)

const (
	// LayersDir holds the image layers that were copied into a running node. It is on a volume, so container
	// runtimes can mount overlay file systems on top of it.
	LayersDir = "/var/lib/kubelet/kluster/layers"
	// StagedDir holds the local builds that were copied into a node, until they are installed.
	StagedDir = LayersDir + "/staged"
)

// Install begins a transaction, and changes files. Running processes are not affected. If the transaction is
// pending, it keeps the files that it has saved.
type Install struct {
	Transaction Transaction
	// Layers holds directories in LayersDir. Their symlinks replace those of the node.
	Layers []string `json:",omitzero"`
	Edits  []Edit   `json:",omitzero"`
	// Undo runs after a rollback has restored the files, except at a boot.
	Undo Request `json:",omitzero"`
}

// Edit is an atomic change of one file.
type Edit struct {
	Op   Op
	Path string
	// From is the source of a copy, or the target of a link.
	From string      `json:",omitzero"`
	Data []byte      `json:",omitzero"`
	Mode fs.FileMode `json:",omitzero"`
}

// Op is the operation of an Edit.
type Op string

// The values of Op.
const (
	OpWrite    Op = "write"
	OpCopy     Op = "copy"
	OpHardLink Op = "link"
	OpSymlink  Op = "symlink"
	OpRemove   Op = "remove"
	// OpSave only saves a file that a later step changes.
	OpSave Op = "save"
)

// Write returns an edit that writes a file.
func Write(path string, data []byte, mode fs.FileMode) Edit {
	return Edit{Op: OpWrite, Path: path, Data: data, Mode: mode}
}

// Remove returns an edit that removes a file, if it exists.
func Remove(path string) Edit { return Edit{Op: OpRemove, Path: path} }

// Choice names a node's runtimes, as nodespec.Node does.
type Choice struct {
	Runtime, OCIRuntime string
	IsOCIChosen         bool
}
