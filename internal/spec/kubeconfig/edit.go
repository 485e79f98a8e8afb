package kubeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v4"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/spec/naming"
)

// lists holds the names of the kubeconfig fields that are lists of named entries.
var lists = []string{"clusters", "contexts", "users"}

// withEntry adds e to the kubeconfig in data and makes e the current context. An existing entry
// with the same name is replaced.
func withEntry(data []byte, e Entry) ([]byte, error) {
	rendered, err := Render(e)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return rendered, nil
	}
	return edit(data, func(root *yaml.Node) error {
		from, err := document(rendered)
		if err != nil {
			return err
		}
		for _, l := range lists {
			seq, err := sequence(root, l)
			if err != nil {
				return err
			}
			put(seq, e.Name, field(from, l).Content[0])
		}
		set(root, "current-context", text(e.Name))
		return nil
	})
}

// withoutEntry returns data without the named cluster, user and context, even if that context was renamed.
// It resets current-context if it pointed to them. If there is nothing to remove, it returns data unchanged.
func withoutEntry(data []byte, name string) ([]byte, error) {
	if len(bytes.TrimSpace(data)) == 0 { // another process just removed the file
		return data, nil
	}
	contexts := append(markedContexts(data, name), name)
	removed := map[string][]string{"clusters": {name}, "users": {name}, "contexts": contexts}
	changed := false
	out, err := edit(data, func(root *yaml.Node) error {
		for _, l := range lists {
			seq, err := sequence(root, l)
			if err != nil {
				return err
			}
			for _, entry := range removed[l] {
				changed = drop(seq, entry) || changed
			}
			if len(seq.Content) == 0 {
				liftComment(root, l)
			}
		}
		if c := field(root, "current-context"); c != nil && slices.Contains(contexts, c.Value) {
			set(root, "current-context", text(hostIn(data, name)))
			changed = true
		}
		return nil
	})
	if err != nil || !changed {
		return data, err
	}
	return out, nil
}

// markedContexts returns the contexts that kluster wrote for a cluster entry, under their present names.
func markedContexts(data []byte, cluster string) []string {
	conf, err := clientcmd.Load(data)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(conf.Contexts)), func(name string) bool {
		return conf.Contexts[name].Cluster != cluster || creationOf(conf.Contexts[name]) == ""
	})
}

// hostIn takes the context of a cluster whose nodes are pods, and returns the context of the
// cluster that hosts those pods. It returns "" if the kubeconfig has no such context.
func hostIn(data []byte, name string) string {
	if c, err := clientcmd.Load(data); err != nil || c.Contexts[naming.HostOf(name)] == nil {
		return ""
	}
	return naming.HostOf(name)
}

// edit applies f to the document in data. client-go must be able to load both the input and the
// result.
func edit(data []byte, f func(root *yaml.Node) error) ([]byte, error) {
	if _, err := clientcmd.Load(data); err != nil {
		return nil, fmt.Errorf("not a kubeconfig: %w", err)
	}
	root, err := document(data)
	if err != nil {
		return nil, err
	}
	if err := f(root); err != nil {
		return nil, err
	}
	out, err := yaml.Dump(root)
	if err != nil {
		return nil, fmt.Errorf("encoding kubeconfig: %w", err)
	}
	if _, err := clientcmd.Load(out); err != nil {
		return nil, fmt.Errorf("the edited file would not be a valid kubeconfig: %w", err)
	}
	return out, nil
}

// document parses data, which must be a single YAML mapping.
func document(data []byte) (*yaml.Node, error) {
	var docs []yaml.Node
	if err := yaml.Load(data, &docs, yaml.WithAllDocuments()); err != nil {
		return nil, fmt.Errorf("not valid YAML: %w", err)
	}
	if len(docs) != 1 {
		return nil, fmt.Errorf("expected one YAML document, found %d", len(docs))
	}
	root := &docs[0]
	if root.Kind == yaml.DocumentNode && len(root.Content) == 1 {
		root = root.Content[0]
	}
	if root.Kind != yaml.MappingNode {
		return nil, errors.New("not a kubeconfig: expected a YAML mapping")
	}
	return root, nil
}
