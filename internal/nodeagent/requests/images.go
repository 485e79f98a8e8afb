package requests

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const pullsDir = nodespec.PullRecordsDir

// localRegistry needs a port, because Podman names its own builds "localhost/NAME".
var localRegistry = regexp.MustCompile(`^(localhost|127\.0\.0\.1):\d+/`)

// images returns the node's images, sorted by ID.
func (c criClient) images(ctx context.Context) ([]*runtimeapi.Image, error) {
	list, err := c.store.ListImages(ctx, &runtimeapi.ListImagesRequest{})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(list.Images, func(a, b *runtimeapi.Image) int { return strings.Compare(a.Id, b.Id) })
	return list.Images, nil
}

func idsByTag(images []*runtimeapi.Image) map[string]string {
	ids := map[string]string{}
	for _, image := range images {
		for _, tag := range image.RepoTags {
			if name, err := imagestream.QualifiedName(tag); err == nil {
				ids[name] += image.Id // CRI-O keeps listing a preloaded image whose tag has moved
			}
		}
	}
	return ids
}

func (n *Node) imageIDs(ctx context.Context) (ids map[string]string, err error) {
	err = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		images, err := c.images(ctx)
		ids = idsByTag(images)
		return err
	})
	return ids, err
}

// refresh ignores errors, because an image that was loaded under such a name may never have been pushed.
func (c criClient) refresh(ctx context.Context, except []string) {
	images, _ := c.images(ctx)
	var pulls sync.WaitGroup
	for tag := range idsByTag(images) {
		if !localRegistry.MatchString(tag) || slices.Contains(except, tag) {
			continue
		}
		pulls.Go(func() {
			_, _ = c.store.PullImage(ctx, &runtimeapi.PullImageRequest{Image: &runtimeapi.ImageSpec{Image: tag}})
		})
	}
	pulls.Wait()
}

// pullRecords returns the content of the records by file name.
func (n *Node) pullRecords() map[string]string {
	records := map[string]string{}
	for _, name := range n.names(pullsDir) {
		if text := n.text(pullsDir, name); text != "" && !strings.HasSuffix(name, ".tmp") {
			records[name] = text
		}
	}
	return records
}

// addImages finds the image of each record.
func addImages(pulls map[string]agentapi.Pull, images []*runtimeapi.Image) {
	for name, pull := range pulls {
		var record pullRecord
		if json.Unmarshal([]byte(pull.Text), &record) != nil {
			continue
		}
		for _, image := range images {
			if record.describes(image) {
				pulls[name] = agentapi.Pull{Text: pull.Text, Image: image.Id}
			}
		}
	}
}

// restorePulls removes the images first, because any pod may use an image that has no record.
func (n *Node) restorePulls(ctx context.Context, r agentapi.RestorePulls) error {
	for _, id := range r.Images {
		err := n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
			_, err := c.store.RemoveImage(ctx, &runtimeapi.RemoveImageRequest{Image: &runtimeapi.ImageSpec{Image: id}})
			return err
		})
		if err != nil {
			return err
		}
	}
	for name, text := range r.Records {
		var err error
		if text == "" {
			err = files.Remove(n.path(pullsDir, name))
		} else {
			err = files.Write(n.path(pullsDir, name), []byte(text), 0o600)
		}
		if err != nil {
			return err
		}
	}
	return n.systemctl(ctx, "restart", "kubelet")
}
