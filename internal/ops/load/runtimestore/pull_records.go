package runtimestore

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// PullRecord is the kubelet's ImagePulledRecord, which says whose pods may use a pulled image. Since Kubernetes
// v1.35, any pod may use only an image without one.
type PullRecord struct {
	APIVersion      string `json:"apiVersion"`
	Kind            string `json:"kind"`
	LastUpdatedTime string `json:"lastUpdatedTime"`
	// ImageRef is an ID or, with some runtimes, REPOSITORY@DIGEST.
	ImageRef string `json:"imageRef"`
	// Access is keyed by repository.
	Access map[string]json.RawMessage `json:"credentialMapping,omitempty"`
}

// Describes reports whether the record is about an image.
func (r PullRecord) Describes(image imagestream.Listed) bool {
	name, _ := imagestream.QualifiedName(r.ImageRef)
	isID := r.ImageRef == image.ID || r.ImageRef == digest.Digest(image.ID).Encoded()
	return isID || slices.Contains(image.Digests, r.ImageRef) || slices.Contains(image.Digests, name)
}

// PullRecords returns the records of the node's kubelet. It skips those that the kubelet cannot read either.
func (s Store) PullRecords(ctx context.Context) ([]PullRecord, error) {
	var out strings.Builder
	const script = `shopt -s nullglob; for file in "$1"/sha256-*; do tr -d '\n' <"$file"; echo; done`
	cmd := provider.Command{Args: []string{nodespec.PullRecordsDir}, Stdout: &out}
	if err := s.Node.Script(ctx, script, cmd); err != nil {
		return nil, fmt.Errorf("reading the kubelet's pull records on %s: %w", s.Node.Name, err)
	}

	var records []PullRecord
	for line := range strings.Lines(out.String()) {
		var record PullRecord
		if json.Unmarshal([]byte(line), &record) == nil {
			records = append(records, record)
		}
	}
	return records, nil
}

// PutPullRecords stores records by image ID, and restarts a running kubelet, which caches them.
func (s Store) PutPullRecords(ctx context.Context, records map[string]PullRecord) error {
	if len(records) == 0 {
		return nil
	}

	var files []nodespec.File
	for id, record := range records {
		record.ImageRef = id
		if s.Runtime.HasBareImageIDs {
			record.ImageRef = digest.Digest(id).Encoded()
		}
		name := fmt.Sprintf("sha256-%x", sha256.Sum256([]byte(record.ImageRef)))
		files = append(files, nodespec.File{Path: path.Join(nodespec.PullRecordsDir, name), Mode: 0o600, Data: encode.JSON(record)})
	}
	if err := s.Node.PutFiles(ctx, files...); err != nil {
		return err
	}
	return s.Node.Run(ctx, "systemctl", "try-restart", "kubelet")
}
