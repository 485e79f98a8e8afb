package kubeadm

import (
	"bytes"
	"encoding/json"
	"fmt"

	"sigs.k8s.io/yaml"
)

// object is an untyped JSON document. It is untyped so that patches can set fields from Kubernetes
// versions that kluster does not know. Typed structs would drop those fields.
type object = map[string]any

type kind string

// The kinds of configuration document that this package renders or patches.
const (
	initKind    kind = "InitConfiguration"
	joinKind    kind = "JoinConfiguration"
	clusterKind kind = "ClusterConfiguration"
	kubeletKind kind = "KubeletConfiguration"
	proxyKind   kind = "KubeProxyConfiguration"
)

// apiVersions maps each kind to the API version that this package uses internally. Documents are
// converted when they are written for an older kubeadm.
var apiVersions = map[kind]string{
	initKind:    "kubeadm.k8s.io/v1beta4",
	joinKind:    "kubeadm.k8s.io/v1beta4",
	clusterKind: "kubeadm.k8s.io/v1beta4",
	kubeletKind: "kubelet.config.k8s.io/v1beta1",
	proxyKind:   "kubeproxy.config.k8s.io/v1alpha1",
}

// headed returns a copy of o with apiVersion and kind set.
func headed(k kind, o object) object {
	o = clone(o)
	o["apiVersion"], o["kind"] = apiVersions[k], string(k)
	return o
}

func child(o object, key string) object {
	c, _ := o[key].(object)
	return c
}

func ensure(o object, key string) object {
	c := child(o, key)
	if c == nil {
		c = object{}
		o[key] = c
	}
	return c
}

func str(o object, key string) string {
	s, _ := o[key].(string)
	return s
}

// clone returns a deep copy of o by round-tripping it through JSON.
func clone(o object) object {
	var c object
	if err := json.Unmarshal(encoded(o, json.Marshal), &c); err != nil {
		panic(fmt.Sprintf("kubeadm: decoding a document: %v", err))
	}
	return c
}

// encode returns the documents as one YAML stream.
func encode(docs ...object) []byte {
	var texts [][]byte
	for _, d := range docs {
		texts = append(texts, encoded(d, yaml.Marshal))
	}
	return bytes.Join(texts, []byte("---\n"))
}

// encoded marshals o with the given function. Marshaling cannot fail, because every object is a
// decoded document or a literal.
func encoded(o object, as func(any) ([]byte, error)) []byte {
	text, err := as(o)
	if err != nil {
		panic(fmt.Sprintf("kubeadm: encoding a document: %v", err))
	}
	return text
}
