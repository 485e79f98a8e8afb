package imagestream

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"
)

// Held describes the images and layers on a node.
type Held struct {
	// Chains holds the chain IDs of the node's layers. A layer whose chain ID is listed does not
	// need to be sent.
	Chains map[string]bool
	// Blobs holds the digests of the layers that the node can reuse regardless of their parent layer.
	Blobs map[string]bool
	// Names maps fully qualified names to image IDs.
	Names map[string]string
	// Images lists all images, including untagged ones.
	Images []Listed
	// Free is the free disk space in bytes, or -1 if unknown.
	Free int64
}

// Listed is an entry in a container runtime's image list. Its names are fully qualified.
type Listed struct {
	ID            string
	Tags, Digests []string
}

// Names returns the image's tags, followed by its digests.
func (l Listed) Names() []string { return slices.Concat(l.Tags, l.Digests) }

// importName is the prefix of the names that containerd generates for imported images.
const importName = "docker.io/library/import-"

// imagesLine marks the start of crictl's image list in the input of ParseInventory.
const imagesLine = "images"

// ParseInventory parses a node's image inventory. The input starts with lines of the form "chain
// DIGEST", "blob DIGEST", "free BYTES" or "name NAME ID"; other lines are ignored. If several
// images have the same name, the "name" line decides which image the name refers to. The input ends
// with the line "images", followed by crictl's image list as JSON.
func ParseInventory(text string) (Held, error) {
	h := Held{Chains: map[string]bool{}, Blobs: map[string]bool{}, Names: map[string]string{}, Free: -1}
	read := 0
	for line := range strings.Lines(text) {
		read += len(line)
		key, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		switch {
		case key == imagesLine:
			return h, h.parseNames(text[read:])
		case key == "chain" && digest.Digest(value).Validate() == nil:
			h.Chains[value] = true
		case key == "blob" && digest.Digest(value).Validate() == nil:
			h.Blobs[value] = true
		case key == "name":
			if name, id, _ := strings.Cut(value, " "); digest.Digest(id).Validate() == nil {
				h.Names[name] = id
			}
		case key == "free":
			if n, err := strconv.ParseInt(value, 10, 64); err == nil && n >= 0 {
				h.Free = n
			}
		}
	}
	return h, fmt.Errorf("the node's image list is truncated: %q", text[max(0, len(text)-200):])
}

// ParseImages parses the output of "crictl images --output json".
func ParseImages(text string) ([]Listed, error) {
	h := Held{Names: map[string]string{}}
	err := h.parseNames(text)
	return h.Images, err
}

func (h *Held) parseNames(text string) error {
	var list struct {
		Images []struct {
			ID          string   `json:"id"`
			RepoTags    []string `json:"repoTags"`
			RepoDigests []string `json:"repoDigests"`
		} `json:"images"`
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return fmt.Errorf("parsing the node's image list: %w", err)
	}
	for _, img := range list.Images {
		id := img.ID
		if !strings.Contains(id, ":") {
			id = "sha256:" + id
		}
		listed := Listed{ID: id}
		for _, tag := range img.RepoTags {
			if whole, err := QualifiedName(tag); err == nil && cmp.Or(h.Names[whole], id) != id {
				img.RepoDigests = nil // the tag has moved to another image
			} else if err == nil {
				h.Names[whole], listed.Tags = id, append(listed.Tags, whole)
			}
		}
		for _, name := range img.RepoDigests {
			if whole, err := reference.ParseDockerRef(name); err == nil && !strings.HasPrefix(whole.String(), importName) {
				listed.Digests = append(listed.Digests, whole.String())
				h.Names[whole.String()] = id
			}
		}
		h.Images = append(h.Images, listed)
	}
	return nil
}

// Has reports whether the node has the image under all of its names.
func (h Held) Has(img *Image) bool {
	return len(img.Names) > 0 && !slices.ContainsFunc(img.Names, func(name string) bool { return h.Names[name] != img.ID.String() })
}

// Missing returns the digests of the layers that must be sent to the node. It skips images that the
// node already has.
func (h Held) Missing(all []*Image) map[v1.Hash]bool {
	missing := map[v1.Hash]bool{}
	for _, img := range all {
		if h.Has(img) {
			continue
		}
		for _, l := range img.Layers[h.base(img):] {
			if !h.Blobs[l.Digest.String()] {
				missing[l.Digest] = true
			}
		}
	}
	return missing
}

// base returns how many of the image's layers the node already has, counting from the base layer
// up. Layers are matched by chain ID.
func (h Held) base(img *Image) int {
	most, at := 0, ""
	for i, l := range img.Layers {
		if at = Chain(at, l.DiffID); h.Chains[at] {
			most = i + 1
		}
	}
	return most
}

// Check verifies that the node has each image under all of its names, with the right ID and all of
// its layers.
func (h Held) Check(all []*Image) error {
	for _, img := range all {
		for _, name := range img.Names {
			switch h.Names[name] {
			case img.ID.String():
			case "":
				return fmt.Errorf("image %s not found", name)
			default:
				return fmt.Errorf("image %s has ID %s, expected %s", name, h.Names[name], img.ID)
			}
		}
		for _, l := range img.Layers[h.base(img):] {
			if !h.Blobs[l.Digest.String()] && !h.Blobs[l.DiffID.String()] {
				return fmt.Errorf("image %s is missing layer %s", img.label(), l.DiffID)
			}
		}
	}
	return nil
}
