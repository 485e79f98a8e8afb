package relocate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// etcd stores built-in kinds as protobuf. Decoding one drops the fields that are newer than kluster's
// client-go, so this file finds those fields in the wire format and carries them over.

var (
	errEncrypted  = errors.New("the object is encrypted in etcd and cannot be adapted to new nodes")
	protobufMagic = []byte("k8s\x00")
	protobufCodec = protobuf.NewSerializer(scheme.Scheme, scheme.Scheme)
)

// JSONOf converts an object from the encoding in which etcd stores it to JSON.
func JSONOf(stored []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(stored, []byte("{")):
		return stored, nil
	case bytes.HasPrefix(stored, []byte("k8s:enc:")):
		return nil, errEncrypted
	}
	o, err := decode(stored)
	if err != nil {
		return nil, err
	}
	return json.Marshal(o)
}

func decode(data []byte) (runtime.Object, error) {
	o, kind, err := scheme.Codecs.UniversalDeserializer().Decode(data, nil, nil)
	if err != nil {
		return nil, err
	}
	o.GetObjectKind().SetGroupVersionKind(*kind)
	return o, nil
}

// knownMessage returns the protobuf message of an object, with only the fields that kluster knows.
func knownMessage(data []byte) ([]byte, error) {
	o, err := decode(data)
	if err != nil {
		return nil, err
	}
	encoded, err := runtime.Encode(protobufCodec, o)
	return bytes.TrimPrefix(encoded, protobufMagic), err
}

// Edited returns the value to store for an edited version of JSONOf(stored). That is the JSON itself,
// which the API server can read for every resource, unless it lacks fields that stored has.
func Edited(stored, editedJSON []byte) ([]byte, error) {
	if len(UnknownFields(stored)) == 0 {
		return editedJSON, nil
	}
	before, err := knownMessage(stored)
	if err != nil {
		return nil, err
	}
	after, err := knownMessage(editedJSON)
	if err != nil {
		return nil, err
	}
	return slices.Concat(protobufMagic, merge(bytes.TrimPrefix(stored, protobufMagic), before, after)), nil
}

// UnknownFields returns the encoded fields that JSONOf drops, keyed by a path of field numbers and
// list indexes. The fields of the object's status have the prefix StatusPath.
func UnknownFields(stored []byte) map[string]string {
	whole, isProtobuf := bytes.CutPrefix(stored, protobufMagic)
	if !isProtobuf {
		return nil
	}
	known, err := knownMessage(stored)
	if err != nil {
		return nil // JSONOf fails too, so nothing is dropped
	}
	found := map[string]string{}
	collectUnknown(found, "", whole, known)
	return found
}

// StatusPath is field 3 of the object, which is field 2 of the envelope.
const StatusPath = "2[0].3[0]."

func collectUnknown(found map[string]string, path string, whole, known []byte) {
	knownFields := fieldsOf(known)
	for number, values := range fieldsOf(whole) {
		knownValues := knownFields[number]
		for i, value := range values {
			at := fmt.Sprintf("%s%d[%d].", path, number, i)
			switch {
			case len(knownValues) == 0:
				found[at] = string(value)
			case len(knownValues) == len(values) && !bytes.Equal(value, knownValues[i]):
				collectUnknown(found, at, contentOf(value), contentOf(knownValues[i]))
			}
		}
	}
}

// merge returns the message after, with the fields that whole has and before lacks.
func merge(whole, before, after []byte) []byte {
	wholeFields, beforeFields, merged := fieldsOf(whole), fieldsOf(before), fieldsOf(after)
	for number, values := range wholeFields {
		switch {
		case len(beforeFields[number]) == 0 && len(merged[number]) == 0:
			merged[number] = values
		case len(beforeFields[number]) == len(values):
			merged[number] = mergeValues(number, values, beforeFields[number], merged[number])
		}
	}
	var out []byte
	for _, number := range slices.Sorted(maps.Keys(merged)) {
		out = append(out, slices.Concat(merged[number]...)...)
	}
	return out
}

// mergeValues merges the values of one field. An edited value keeps its unknown fields only if no
// value was added or removed, because only then does its index identify it.
func mergeValues(number protowire.Number, whole, before, after [][]byte) [][]byte {
	sameLength := len(before) == len(after)
	for i, value := range after {
		unedited := slices.IndexFunc(before, func(old []byte) bool { return bytes.Equal(old, value) })
		switch {
		case sameLength && bytes.Equal(before[i], value):
			after[i] = whole[i]
		case unedited >= 0:
			after[i] = whole[unedited]
		case sameLength && !bytes.Equal(whole[i], before[i]) && contentOf(whole[i]) != nil:
			content := merge(contentOf(whole[i]), contentOf(before[i]), contentOf(value))
			after[i] = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
		}
	}
	return after
}

// fieldsOf splits a message into its encoded fields, each with its tag.
func fieldsOf(message []byte) map[protowire.Number][][]byte {
	fields := map[protowire.Number][][]byte{}
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		fields[number] = append(fields[number], message[:size])
		message = message[size:]
	}
	return fields
}

// contentOf returns the message in an encoded field, or nil if the field holds a number.
func contentOf(field []byte) []byte {
	_, wireType, tagSize := protowire.ConsumeTag(field)
	if wireType != protowire.BytesType {
		return nil
	}
	content, _ := protowire.ConsumeBytes(field[tagSize:])
	return content
}
