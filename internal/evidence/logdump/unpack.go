package logdump

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"

	"github.com/kluster-project/kluster/provider"
)

// saver saves one file of a tar archive.
type saver func(name string, content io.Reader)

// unpackRun runs a command in the node and saves the files in its output, a tar archive.
func (n *nodeExport) unpackRun(ctx context.Context, args []string, save saver) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := n.export.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdout: w})
		w.CloseWithError(err)
		ended <- err
	}()
	err := n.unpack(stream, save)
	if err != nil {
		cancel() // the output is no longer being read
	} else {
		_, err = io.Copy(io.Discard, stream) // drain the tar padding
	}
	stream.Close()
	commandErr := <-ended
	if err != nil {
		return err
	}
	return commandErr
}

// unpackCopy saves a file or directory of the machine, even if the machine is stopped. A missing path
// is ignored.
func (n *nodeExport) unpackCopy(ctx context.Context, file string, save saver) error {
	stream, err := n.export.Provider.CopyFrom(ctx, n.ID, file)
	if errors.Is(err, provider.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer stream.Close()
	return n.unpack(stream, save)
}

// unpack saves the files of a tar archive. The archive is untrusted, so unpack skips links, devices
// and paths that escape the directory.
func (n *nodeExport) unpack(stream io.Reader, save saver) error {
	limited := &io.LimitedReader{R: stream, N: maxStreamSize}
	for archive := tar.NewReader(limited); ; {
		header, err := archive.Next()
		switch {
		case limited.N <= 0:
			return fmt.Errorf("the archive exceeds %d MiB; the remaining files were skipped", maxStreamSize>>20)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case header.Typeflag == tar.TypeDir:
		case header.Typeflag != tar.TypeReg || !filepath.IsLocal(header.Name):
			n.export.miss(n.dir, fmt.Errorf("skipped %q: not a regular file inside the directory", header.Name))
		default:
			save(path.Clean(header.Name), archive)
		}
	}
}
