package requests

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// swapPullsFile holds a swapPulls.
const swapPullsFile = "/var/lib/kubelet/kluster/pulls.json"

type swapPulls struct {
	Version int `json:"version"`
	// LostAccess is a set. Its values are those of earlier releases.
	LostAccess map[string]string `json:"lostAccess"`
}

func (n *Node) recordLostPulls(_ context.Context, keys []string) error {
	record := swapPulls{Version: 1, LostAccess: map[string]string{}}
	for _, key := range keys {
		record.LostAccess[key] = "readable"
	}
	return files.Write(n.path(swapPullsFile), encode.JSON(record), 0o600)
}

func (n *Node) inspectRuntime(ctx context.Context, r agentapi.InspectRuntime) (agentapi.RuntimeInfo, error) {
	var pulls swapPulls
	if err := files.ReadJSON(n.path(swapPullsFile), &pulls); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return agentapi.RuntimeInfo{}, err
	}

	info := agentapi.RuntimeInfo{
		Settings: n.userSettings(ctx), Images: map[string]agentapi.Image{}, LostPulls: slices.Sorted(maps.Keys(pulls.LostAccess)),
	}
	err := n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		for _, name := range r.Images {
			if image, exists := c.describeImage(ctx, name); exists {
				info.Images[name] = image
			}
		}
		return nil
	})
	return info, err
}

func (c criClient) describeImage(ctx context.Context, name string) (image agentapi.Image, exists bool) {
	status, err := c.store.ImageStatus(ctx, &runtimeapi.ImageStatusRequest{Image: &runtimeapi.ImageSpec{Image: name}, Verbose: true})
	if err != nil {
		return agentapi.Image{Error: err.Error()}, true
	}
	if status.Image == nil {
		return agentapi.Image{}, false
	}
	return agentapi.Image{
		Volumes: declaredVolumes(status.Info["info"]),
		IsRoot:  status.Image.Uid.GetValue() == 0 && slices.Contains([]string{"", "root"}, status.Image.Username),
	}, true
}

// declaredVolumes reads the verbose status of an image. CRI does not define it, but the runtimes agree.
func declaredVolumes(info string) []string {
	var status struct {
		ImageSpec struct {
			Config struct{ Volumes map[string]struct{} }
		}
	}
	_ = json.Unmarshal([]byte(info), &status)
	return slices.Sorted(maps.Keys(status.ImageSpec.Config.Volumes))
}

// pullRecord is the kubelet's ImagePulledRecord.
type pullRecord struct {
	// ImageRef is an ID or, with some runtimes, REPOSITORY@DIGEST.
	ImageRef string `json:"imageRef"`
	// Repositories has the names as the pods spelled them.
	Repositories map[string]json.RawMessage `json:"credentialMapping"`
}

func (r pullRecord) describes(image *runtimeapi.Image) bool {
	return image.Id == r.ImageRef || slices.Contains(image.RepoDigests, r.ImageRef)
}

func (n *Node) followSwap(ctx context.Context, r agentapi.FollowSwap) error {
	if err := (configFiles{n}).followSwap(r); err != nil {
		return err
	}
	return n.followImages(ctx, r.Images)
}
