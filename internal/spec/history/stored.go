package history

import (
	"bytes"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// protobufPrefix starts a value that the API server has stored as protobuf, not as JSON.
const protobufPrefix = "k8s\x00"

// Metadata returns the type and the metadata of any object that etcd stores unencrypted.
func Metadata(stored []byte) (*metav1.PartialObjectMetadata, error) {
	object := &metav1.PartialObjectMetadata{}
	data, isProtobuf := bytes.CutPrefix(stored, []byte(protobufPrefix))
	if !isProtobuf {
		if err := json.Unmarshal(stored, object); err != nil {
			return nil, fmt.Errorf("decoding a stored object: %w", err)
		}
		return object, nil
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(data); err != nil {
		return nil, fmt.Errorf("decoding a stored object: %w", err)
	}
	// The metadata is the first field of every kind.
	if err := object.Unmarshal(envelope.Raw); err != nil {
		return nil, fmt.Errorf("decoding a stored %s: %w", envelope.Kind, err)
	}
	object.APIVersion, object.Kind = envelope.APIVersion, envelope.Kind
	return object, nil
}
