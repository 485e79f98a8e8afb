package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/client"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/provider"
)

// LoadImage implements provider.ImageStore. Docker tags an image only after it has unpacked and
// verified every layer, so an interrupted load leaves no tag.
func (p *Provider) LoadImage(ctx context.Context, ref string, img v1.Image, progress func(done, total int64)) error {
	a, err := newArchive(ref, img)
	if err != nil {
		return fmt.Errorf("reading image %q: %w", ref, err)
	}
	held, err := p.existingLayers(ctx, a.diffIDs)
	if err != nil {
		return fmt.Errorf("loading image %q: %w", ref, err)
	}
	err = p.send(ctx, a, held, progress)
	if err != nil && held > 0 && ctx.Err() == nil && !errors.Is(err, provider.ErrNoSpace) {
		// Retry with the whole image, because the skipped layers may have been deleted meanwhile.
		err = p.send(ctx, a, 0, progress)
	}
	if errors.Is(err, provider.ErrNoSpace) {
		err = p.withSpaceHint(ctx, err, a, held)
	}
	if err != nil {
		return fmt.Errorf("loading image %q: %w", ref, err)
	}
	return nil
}

// withSpaceHint adds the required disk space to an ErrNoSpace error. The estimate is twice the
// archive size, because Docker keeps the archive until it is unpacked.
func (p *Provider) withSpaceHint(ctx context.Context, err error, a *archive, held int) error {
	host, herr := p.Host(ctx)
	plan, perr := a.plan(held)
	if herr != nil || perr != nil {
		return err
	}
	return failure.With(err, failure.Exit(failure.CodeHost), failure.Hint(
		"free up disk space or use a larger disk: the image needs %s in %s, and %s is available (%s removes unused images)",
		status.Size(2*plan.size()), host.DataRoot, status.Size(host.DataFree), host.Prune))
}

// existingLayers returns how many of an image's base layers Docker already has, so that the upload
// can omit them. Only the classic image store allows this: it finds known layers by chain ID and
// never opens their files. The containerd store needs every file.
func (p *Provider) existingLayers(ctx context.Context, diffIDs []string) (int, error) {
	info, err := p.info(ctx)
	if err != nil {
		return 0, explain(err)
	}
	if containerdStore(info) || p.traits.loadsAllLayers {
		return 0, nil
	}
	list, err := p.api.ImageList(ctx, image.ListOptions{All: true})
	if err != nil {
		return 0, explain(err)
	}
	most := 0
	for _, held := range list {
		// Skip images that were removed after the list call.
		if detail, err := p.api.ImageInspect(ctx, held.ID); err == nil {
			most = max(most, commonPrefix(diffIDs, detail.RootFS.Layers))
		}
	}
	return most, ctx.Err()
}

// containerdStore reports whether Docker uses the containerd image store instead of its classic
// store.
func containerdStore(info system.Info) bool {
	return slices.ContainsFunc(info.DriverStatus, func(pair [2]string) bool {
		return pair[0] == "driver-type" && strings.HasPrefix(pair[1], "io.containerd.snapshotter")
	})
}

func commonPrefix(a, b []string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// send streams the archive to Docker. The skip argument is the number of base layers to omit.
func (p *Provider) send(ctx context.Context, a *archive, skip int, progress func(done, total int64)) error {
	plan, err := a.plan(skip)
	if err != nil {
		return err
	}
	pr, pw := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := plan.write(pw, progress)
		pw.CloseWithError(err)
		written <- err
	}()
	// A canceled request keeps sending briefly, which could be enough to finish loading a small image.
	err = p.load(ctx, limit.UntilDone(ctx, pr))
	// Unblock the writer in case Docker stopped reading early.
	pr.CloseWithError(io.ErrClosedPipe)
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, io.ErrClosedPipe) {
		return writeErr
	}
	return err
}

// load posts an archive and reads the whole response, because Docker reports errors in the body of
// a successful response.
func (p *Provider) load(ctx context.Context, tar io.Reader) error {
	resp, err := p.api.ImageLoad(ctx, tar, client.ImageLoadWithQuiet(true))
	if err != nil {
		return explain(err)
	}
	defer resp.Body.Close()
	return loadError(resp.Body)
}

// loadError returns the first error in Docker's response to an image load.
func loadError(answer io.Reader) error { return readAnswer(answer, func(answerLine) {}) }

// answerLine is one message in the response to a load or a pull.
type answerLine struct {
	ID, Status, Error string
	ProgressDetail    layerProgress
}

type layerProgress struct{ Current, Total int64 }

// readAnswer is like loadError, and passes the other messages to a function.
func readAnswer(answer io.Reader, follow func(answerLine)) error {
	for decoder := json.NewDecoder(answer); ; {
		var message answerLine
		switch err := decoder.Decode(&message); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("reading Docker's response: %w", err)
		case message.Error != "":
			return explain(errors.New(message.Error))
		}
		follow(message)
	}
}
