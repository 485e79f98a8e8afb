// Package transaction replaces files in a node so that the change can be rolled back, also after a crash.
// Upgrades, runtime swaps and local builds all use it.
//
// # Stored format
//
// A transaction is pending while its directory DIR exists. DIR/PATH holds the file or symlink that PATH was
// before. The optional DIR.json, version 1, lists the paths that did not exist as "added", and has the agent's
// steps that follow a rollback as "undo".
package transaction

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// Transaction is one of the transactions of a node, pending or not.
type Transaction struct {
	root, dir string
}

// record is the content of DIR.json.
type record struct {
	Version int              `json:"version"`
	Added   []string         `json:"added,omitempty"`
	Undo    agentapi.Request `json:"undo,omitempty"`
}

// Of returns a transaction of the node whose paths start with root.
func Of(root string, name agentapi.Transaction) Transaction {
	return Transaction{root: root, dir: root + string(name)}
}

// IsPending reports whether the transaction is between Install and its end.
func (t Transaction) IsPending() bool { return files.Exists(t.dir) }

func (t Transaction) recordFile() string { return t.dir + ".json" }

// scratch is where the directory is before the transaction begins, and after it has ended.
func (t Transaction) scratch() string { return t.dir + ".new" }

// Install saves the files that the request changes, and then changes them. It can be repeated.
func (t Transaction) Install(r agentapi.Install) error {
	edits, err := t.linksOf(r.Layers)
	if err != nil {
		return err
	}
	edits = append(edits, r.Edits...)

	if !t.IsPending() {
		if err := t.begin(edits, r.Undo); err != nil {
			return fmt.Errorf("saving the node's files: %w", err)
		}
	}
	for _, edit := range edits {
		if err := t.apply(edit); err != nil {
			return err
		}
	}
	return nil
}

// linksOf returns the edits that give the node each symlink of some layers, with its target in that layer.
func (t Transaction) linksOf(layers []string) ([]agentapi.Edit, error) {
	var edits []agentapi.Edit
	for _, layer := range layers {
		err := filepath.WalkDir(t.root+layer, func(link string, entry fs.DirEntry, err error) error {
			if err != nil || entry.Type() != fs.ModeSymlink {
				return err
			}
			target, err := os.Readlink(link)
			edits = append(edits, agentapi.Edit{Op: agentapi.OpSymlink, Path: strings.TrimPrefix(link, t.root+layer), From: layer + target})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return edits, nil
}

func (t Transaction) begin(edits []agentapi.Edit, undo agentapi.Request) error {
	if err := errors.Join(os.RemoveAll(t.scratch()), os.MkdirAll(t.scratch(), 0o700)); err != nil {
		return err
	}

	saved := record{Version: 1, Undo: undo}
	for _, path := range xslices.Distinct(xslices.Map(edits, func(e agentapi.Edit) string { return e.Path })) {
		if !files.Exists(t.root + path) {
			saved.Added = append(saved.Added, path)
		} else if err := save(t.root+path, t.scratch()+path); err != nil {
			return err
		}
	}

	if err := files.Write(t.recordFile(), encode.JSON(saved), 0o600); err != nil {
		return err
	}
	if err := files.Sync(t.recordFile()); err != nil {
		return err
	}
	return files.Rename(t.scratch(), t.dir)
}

// save copies a file only if it is on another file system, because a local build can be large.
func save(path, backup string) error {
	err := hardLink(path, backup)
	if err != nil {
		return files.Mirror(path, backup)
	}
	return nil
}

func hardLink(target, path string) error {
	return files.Replace(path, func(staged string) error { return os.Link(target, staged) })
}

func (t Transaction) apply(edit agentapi.Edit) error {
	path := t.root + edit.Path
	switch edit.Op {
	case agentapi.OpWrite:
		return files.Replace(path, func(staged string) error { return os.WriteFile(staged, edit.Data, edit.Mode) })
	case agentapi.OpCopy:
		if _, err := os.Lstat(t.root + edit.From); err != nil { // Mirror would remove the file
			return err
		}
		return files.Mirror(t.root+edit.From, path)
	case agentapi.OpHardLink:
		return hardLink(t.root+edit.From, path)
	case agentapi.OpSymlink:
		return files.Replace(path, func(staged string) error { return os.Symlink(edit.From, staged) })
	case agentapi.OpRemove:
		return files.Remove(path)
	case agentapi.OpSave:
		return nil
	}
	return fmt.Errorf("unknown operation %q", edit.Op)
}

// Commit ends the transaction. The rename is atomic, so a rollback never finds only some of the files.
func (t Transaction) Commit() error {
	if err := os.RemoveAll(t.scratch()); err != nil {
		return err
	}
	if t.IsPending() {
		if err := files.Rename(t.dir, t.scratch()); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(t.scratch()), files.Remove(t.recordFile()))
}

// RollBack restores the files, and passes the request's Undo to a function. It can be repeated.
func (t Transaction) RollBack(undo func(agentapi.Request)) error {
	if !t.IsPending() {
		return nil
	}
	var saved record
	if err := files.ReadJSON(t.recordFile(), &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err := t.restore(saved.Added); err != nil {
		return fmt.Errorf("restoring the node's files: %w", err)
	}
	undo(saved.Undo)
	return t.Commit()
}

// restore removes the added files last, because a symlink may still point at one.
func (t Transaction) restore(added []string) error {
	err := filepath.WalkDir(t.dir, func(backup string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return files.Mirror(backup, t.root+strings.TrimPrefix(backup, t.dir))
	})
	for _, path := range added {
		err = errors.Join(err, files.Remove(t.root+path))
	}
	return err
}
