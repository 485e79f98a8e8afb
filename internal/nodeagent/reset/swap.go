package reset

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func (n *Node) saveEdits(context.Context) (agentapi.Edits, error) {
	generated := edits.Generated(n.Root)
	err := edits.Save(n.Root, generated)
	return agentapi.Edits{Generated: generated, AnySaved: edits.AnySaved(n.Root)}, err
}

func (n *Node) restoreEdits(ctx context.Context) error {
	changed, err := edits.Restore(n.Root, edits.Generated(n.Root))
	if err != nil || !changed {
		return err
	}

	return n.systemctl(ctx, append([]string{"try-restart"}, n.Runtime.Units...)...)
}

// swapPullsFile holds a swapPulls.
const swapPullsFile = "/var/lib/kubelet/kluster/pulls.json"

// swapPulls is the stored form of agentapi.RecordPulls.
type swapPulls struct {
	Version int `json:"version"`
	// Images maps names to IDs, because the user may load another build under the same name.
	Images map[string]string `json:"images"`
	// LostAccess is a set. Its values are those of earlier releases.
	LostAccess map[string]string `json:"lostAccess"`
}

func (n *Node) recordPulls(ctx context.Context, r agentapi.RecordPulls) error {
	record := swapPulls{Version: 1, Images: map[string]string{}, LostAccess: map[string]string{}}
	for _, key := range r.Lost {
		record.LostAccess[key] = "readable"
	}
	for name, status := range n.imageStatuses(ctx, r.Images) {
		record.Images[name] = status.Image.Id
	}
	return files.Write(n.path(swapPullsFile), encode.JSON(record), 0o600)
}

// imageStatuses returns the images that the node has. It ignores errors, because a broken runtime can
// still be swapped.
func (n *Node) imageStatuses(ctx context.Context, names []string) map[string]*runtimeapi.ImageStatusResponse {
	statuses := map[string]*runtimeapi.ImageStatusResponse{}
	_ = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		for _, name := range names {
			request := &runtimeapi.ImageStatusRequest{Image: &runtimeapi.ImageSpec{Image: name}, Verbose: true}
			if status, _ := c.store.ImageStatus(ctx, request); status.GetImage() != nil {
				statuses[name] = status
			}
		}
		return nil
	})
	return statuses
}

func (n *Node) inspectRuntime(ctx context.Context, r agentapi.InspectRuntime) (agentapi.RuntimeInfo, error) {
	origins := n.readOrigins()
	if n.Runtime.PulledCommand != nil && len(r.Images) > 0 {
		names, _ := n.Run(ctx, n.Runtime.PulledCommand...) // a broken runtime can still be swapped
		origins.byRuntime = strings.Fields(names)
	}

	images := map[string]agentapi.Image{}
	for name, status := range n.imageStatuses(ctx, r.Images) {
		images[name] = agentapi.Image{
			Volumes:  declaredVolumes(status.Info["info"]),
			IsRoot:   status.Image.Uid.GetValue() == 0 && slices.Contains([]string{"", "root"}, status.Image.Username),
			IsPulled: origins.isPulled(name, status.Image),
		}
	}

	lost := slices.Sorted(maps.Keys(origins.swapped.LostAccess))
	return agentapi.RuntimeInfo{Settings: n.userSettings(ctx), Images: images, LostPulls: lost}, nil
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

// origins holds what a node knows about where its images came from.
type origins struct {
	// hasRecords is false before Kubernetes v1.35.
	hasRecords bool
	records    []pullRecord
	swapped    swapPulls
	// byRuntime names the images that the runtime has pulled, also for clients other than the kubelet.
	byRuntime []string
	preloaded []nodespec.ImageRecord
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

// readOrigins treats a file that it cannot read as empty.
func (n *Node) readOrigins() origins {
	o := origins{hasRecords: n.exists(pullsDir)}
	for _, text := range n.pullRecords() {
		var record pullRecord
		if json.Unmarshal([]byte(text), &record) == nil {
			o.records = append(o.records, record)
		}
	}

	var manifest nodespec.Manifest
	_ = files.ReadJSON(n.path(nodespec.ManifestFile), &manifest)
	_ = files.ReadJSON(n.path(swapPullsFile), &o.swapped)
	o.preloaded = slices.Concat(manifest.Images, manifest.UserImages)
	return o
}

// isPulled implements agentapi.Image.IsPulled.
func (o origins) isPulled(name string, image *runtimeapi.Image) bool {
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return false
	}

	isPreloaded := func(r nodespec.ImageRecord) bool { return r.Ref == name }
	isName := func(other string) bool {
		qualified, _ := imagestream.QualifiedName(other)
		return qualified == name
	}
	isOwn := func(digest string) bool { return isInRepository(digest, named) }
	isRecord := func(r pullRecord) bool {
		return r.describes(image) && slices.ContainsFunc(slices.Collect(maps.Keys(r.Repositories)), isOwn)
	}

	switch {
	case o.swapped.Images[name] == image.Id, slices.ContainsFunc(o.byRuntime, isName):
		return true
	case o.hasRecords:
		return slices.ContainsFunc(o.records, isRecord)
	}
	// This is weaker evidence: CRI-O also has digests for loaded images.
	return slices.ContainsFunc(image.RepoDigests, isOwn) && !slices.ContainsFunc(o.preloaded, isPreloaded)
}

func isInRepository(name string, repository reference.Named) bool {
	named, err := reference.ParseNormalizedNamed(name)
	return err == nil && named.Name() == repository.Name()
}

func (n *Node) followSwap(ctx context.Context, r agentapi.FollowSwap) error {
	if err := (configFiles{n}).followSwap(r); err != nil {
		return err
	}
	return n.followImages(ctx, r.Images)
}
