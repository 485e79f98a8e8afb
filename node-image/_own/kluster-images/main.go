// Command kluster-images imports images into CRI-O's image store. The store is managed by a library
// (containers-storage) and has no daemon to call. Its location is read from storage.conf.
//
//	kluster-images DIR|-
//	kluster-images - WORKDIR
//	kluster-images tag ID NAME
//	kluster-images adopt
//
// DIR is an OCI layout. "-" reads a tar stream from stdin: an OCI layout or the output of "docker
// save". In the second form, the stream starts with layers.json, which lists the layers. Layers are
// streamed directly into the store. The other files are written to WORKDIR, which must be empty if
// it exists.
//
// "tag" points a name at an image. "adopt" creates a read-only store from unpacked layers; see adoption.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"go.podman.io/image/v5/copy"
	"go.podman.io/image/v5/signature"
	is "go.podman.io/image/v5/storage"
	"go.podman.io/image/v5/types"
	"go.podman.io/storage"
	"go.podman.io/storage/pkg/reexec"
)

func main() {
	if reexec.Init() { // the store unpacks layers in a child process
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "kluster-images:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if slices.Equal(args, []string{"adopt"}) {
		return adopt(ctx, os.Stdin)
	}
	isTag := len(args) == 3 && args[0] == "tag"
	isLayered := len(args) == 2 && args[0] == "-"
	if len(args) != 1 && !isLayered && !isTag {
		return errors.New("usage: kluster-images DIR | - | - WORKDIR | tag ID NAME | adopt")
	}

	options, err := storage.DefaultStoreOptions()
	if err != nil {
		return fmt.Errorf("reading the storage configuration: %w", err)
	}
	store, err := storage.GetStore(options)
	if err != nil {
		return fmt.Errorf("opening the store: %w", err)
	}
	switch {
	case isTag:
		err = store.AddNames(args[1], args[2:])
	case isLayered:
		err = importLayered(ctx, store, os.Stdin, args[1])
	case args[0] == "-":
		err = importStream(ctx, store, os.Stdin)
	default:
		err = importFolder(ctx, store, args[0])
	}
	_, end := store.Shutdown(false)
	if errors.Is(end, storage.ErrLayerUsedByContainer) {
		end = nil // CRI-O uses the store too
	}
	return errors.Join(err, end)
}

// importStream imports the images of a tar stream. It saves the stream to disk first, because the
// format is known only at the end.
func importStream(ctx context.Context, store storage.Store, r io.Reader) error {
	dir, err := os.MkdirTemp(store.GraphRoot(), "import-")
	if err != nil {
		return fmt.Errorf("creating a directory for the archive: %w", err)
	}
	defer os.RemoveAll(dir)
	archive := filepath.Join(dir, "archive.tar")
	if err := save(archive, r); err != nil {
		return fmt.Errorf("reading the archive: %w", err)
	}
	isDocker, err := hasMember(archive, "manifest.json")
	if err != nil {
		return fmt.Errorf("reading the archive: %w", err)
	}
	if isDocker {
		return importDocker(ctx, store, archive)
	}
	folder := filepath.Join(dir, "layout")
	if err := unpack(archive, folder); err != nil {
		return fmt.Errorf("unpacking the archive: %w", err)
	}
	return importFolder(ctx, store, folder)
}

type named struct {
	name string
	from types.ImageReference
}

func importAll(ctx context.Context, store storage.Store, images []named) error {
	if len(images) == 0 {
		return errors.New("archive contains no named images")
	}
	policy, err := signature.NewPolicyContext(&signature.Policy{
		Default: signature.PolicyRequirements{signature.NewPRInsecureAcceptAnything()},
	})
	if err != nil {
		return err
	}
	for _, img := range images {
		to, err := is.Transport.ParseStoreReference(store, img.name)
		if err != nil {
			return fmt.Errorf("image %q: %w", img.name, err)
		}
		if _, err := copy.Image(ctx, policy, to, img.from, &copy.Options{}); err != nil {
			return fmt.Errorf("importing %s: %w", img.name, err)
		}
		fmt.Println(img.name)
	}
	return errors.Join(policy.Destroy(), ctx.Err())
}
