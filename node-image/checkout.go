package nodeimage

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
)

// checkout is the state of a Kubernetes git work tree at the time it was opened.
type checkout struct {
	Dir     string
	mod     []byte
	commit  string
	changed bool   // has uncommitted changes or untracked files
	version string // "v1.36.3-5+0123456789abcd-dirty"; "" without a tag
	digest  string // covers the commit and all changes
}

func openCheckout(ctx context.Context, dir string) (*checkout, error) {
	mod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err == nil && modfile.ModulePath(mod) != "k8s.io/kubernetes" {
		err = fmt.Errorf("go.mod declares module %q", modfile.ModulePath(mod))
	}
	if err != nil {
		return nil, &SpecError{"source", fmt.Sprintf("%s is not a Kubernetes checkout: %v", dir, err)}
	}
	c := &checkout{Dir: dir, mod: mod}
	if err := c.checkTopLevel(ctx); err != nil {
		return nil, err
	}
	if err := c.read(ctx); err != nil {
		return nil, err
	}
	return c, c.describe(ctx)
}

// checkTopLevel checks that the directory is the root of a git work tree. A subdirectory could be
// listed in .gitignore, in which case changes to it would go undetected.
func (c *checkout) checkTopLevel(ctx context.Context) error {
	var out strings.Builder
	err := git(ctx, c.Dir, &out, "rev-parse", "--show-toplevel")
	if ctx.Err() != nil || errors.As(err, new(*HostError)) {
		return err
	}
	if err != nil {
		return &SpecError{"source", err.Error()}
	}
	top := strings.TrimSpace(out.String())
	if real, err := filepath.EvalSymlinks(c.Dir); err != nil || real != top {
		return &SpecError{"source", fmt.Sprintf("%s is not the top level of a git work tree: it is inside %s", c.Dir, top)}
	}
	return nil
}

// read records the current commit and computes c.digest.
func (c *checkout) read(ctx context.Context) error {
	var commit, list strings.Builder
	if err := git(ctx, c.Dir, &commit, "rev-parse", "HEAD"); err != nil {
		return err
	}
	c.commit = strings.TrimSpace(commit.String())
	h, diff := sha256.New(), &Counter{}
	fmt.Fprintln(h, c.commit)
	if err := git(ctx, c.Dir, io.MultiWriter(h, diff), "diff", "--binary", "--no-ext-diff", "HEAD"); err != nil {
		return err
	}
	if err := git(ctx, c.Dir, &list, "ls-files", "-z", "--others", "--exclude-standard"); err != nil {
		return err
	}
	c.changed = diff.N > 0 || list.Len() > 0
	for name := range strings.FieldsFuncSeq(list.String(), func(r rune) bool { return r == 0 }) {
		if err := hashUntracked(h, c.Dir, name); err != nil {
			return err
		}
	}
	c.digest = "sha256:" + hex.EncodeToString(h.Sum(nil))
	return nil
}

func hashUntracked(h hash.Hash, dir, name string) error {
	path := filepath.Join(dir, name)
	info, err := os.Lstat(path)
	if err != nil {
		return fmt.Errorf("reading the checkout: %w", err)
	}
	content := "not a file"
	if info.Mode().IsRegular() {
		if content, err = DigestFile(path); err != nil {
			return fmt.Errorf("reading the checkout: %w", err)
		}
	}
	_, err = fmt.Fprintf(h, "%s\x00%v\x00%s\x00", name, info.Mode(), content)
	return err
}

// Unchanged returns an error if the work tree has changed since it was opened.
func (c *checkout) Unchanged(ctx context.Context) error {
	now := &checkout{Dir: c.Dir}
	if err := now.read(ctx); err != nil {
		return err
	}
	if now.digest != c.digest {
		return fmt.Errorf("checkout %s changed during the build: run the build again", c.Dir)
	}
	return nil
}

// Source returns the "source" value that the image manifest records for binaries built from this
// checkout.
func (c *checkout) Source() string {
	if c.changed {
		return SourceCheckout + c.commit + " with changes"
	}
	return SourceCheckout + c.commit
}

// commitID returns the commit hash, or "" if c is nil.
func (c *checkout) commitID() string {
	if c == nil {
		return ""
	}
	return c.commit
}

// treeState returns the value for Kubernetes' gitTreeState build variable.
func (c *checkout) treeState() string {
	if c != nil && c.changed {
		return "dirty"
	}
	return "clean"
}

func git(ctx context.Context, dir string, w io.Writer, args ...string) error {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
	var out Tail
	cmd.Stdout, cmd.Stderr = w, &out
	err := cmd.Run()
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return &HostError{Reason: "building from a checkout requires git", Remedy: "install the git package"}
	}
	return fmt.Errorf("reading the checkout %s: git %s: %w: %s", dir, args[0], err, out.String())
}
