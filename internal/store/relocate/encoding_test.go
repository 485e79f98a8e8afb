package relocate

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/store/etcddb"
)

// withField adds a string field that no Kubernetes version has to the message at a path of field
// numbers.
func withField(message []byte, text string, path ...protowire.Number) []byte {
	if len(path) == 0 {
		return protowire.AppendString(protowire.AppendTag(slices.Clone(message), 999, protowire.BytesType), text)
	}
	fields := fieldsOf(message)
	inner := withField(contentOf(fields[path[0]][0]), text, path[1:]...)
	fields[path[0]][0] = protowire.AppendBytes(protowire.AppendTag(nil, path[0], protowire.BytesType), inner)
	var out []byte
	for number := range protowire.Number(1000) {
		out = append(out, slices.Concat(fields[number]...)...)
	}
	return out
}

const podJSON = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"status":{"phase":"Running"},
	"spec":{"nodeName":"old-1","containers":[{"name":"first"},{"name":"second"}]}}`

// futurePod returns a stored pod that has unknown fields in its spec and its first container.
func futurePod(t *testing.T) []byte {
	t.Helper()
	message, err := knownMessage([]byte(podJSON))
	if err != nil {
		t.Fatal(err)
	}
	return slices.Concat(protobufMagic, withField(withField(message, "of the spec", 2, 2), "of the container", 2, 2, 2))
}

func podOf(t *testing.T, stored []byte) *corev1.Pod {
	t.Helper()
	o, err := decode(stored)
	if err != nil {
		t.Fatal(err)
	}
	return o.(*corev1.Pod)
}

func TestEditedKeepsUnknownFields(t *testing.T) {
	for name, edit := range map[string]func(*corev1.Pod){
		"nothing":           func(*corev1.Pod) {},
		"a cleared field":   func(p *corev1.Pod) { p.Spec.NodeName = "" },
		"an added field":    func(p *corev1.Pod) { p.Labels = map[string]string{"a": "b"} },
		"the container":     func(p *corev1.Pod) { p.Spec.Containers[0].Image = "new" },
		"another container": func(p *corev1.Pod) { p.Spec.Containers = p.Spec.Containers[:1] },
		"the status":        ClearStatus,
	} {
		t.Run(name, func(t *testing.T) {
			stored := futurePod(t)
			want := podOf(t, stored)
			edit(want)
			text, err := json.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			got, err := Edited(stored, text)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, podOf(t, got)); diff != "" {
				t.Errorf("known fields (-want +got):\n%s", diff)
			}
			if unknown := UnknownFields(got); len(unknown) != 2 || !cmp.Equal(unknown, UnknownFields(stored)) {
				t.Errorf("unknown fields: got %q, want %q", unknown, UnknownFields(stored))
			}
		})
	}
}

func TestApplyKeepsUnknownFields(t *testing.T) {
	got, err := New(place("old", 0, 1, 0), place("new", 7, 1, 0)).Apply([]*etcddb.Entry{{Key: root + "pods/a/p", Value: futurePod(t)}})
	if err != nil {
		t.Fatal(err)
	}
	value := got[0].Value
	if podOf(t, value).Spec.NodeName != "new-1" || !bytes.Contains(value, []byte("of the spec")) || !bytes.Contains(value, []byte("of the container")) {
		t.Errorf("got %q", value)
	}
}
