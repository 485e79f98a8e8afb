package kubeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v4"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/spec/naming"
)

// withEntry adds e to the kubeconfig in data and makes e the current context.
func withEntry(data []byte, e Entry) ([]byte, error) { return edit(data, e.addTo) }

// withoutEntry returns data without the named cluster, user and context, even if that context was renamed.
// It resets current-context if it pointed to them. If there is nothing to remove, it returns data unchanged.
func withoutEntry(data []byte, name string) ([]byte, error) {
	return edit(data, func(c *api.Config) {
		contexts := append(markedContexts(c, name), name)
		delete(c.Clusters, name)
		delete(c.AuthInfos, name)
		for _, context := range contexts {
			delete(c.Contexts, context)
		}

		if !slices.Contains(contexts, c.CurrentContext) {
			return
		}
		c.CurrentContext = ""
		if hostContext := naming.HostOf(name); c.Contexts[hostContext] != nil { // the nodes were its pods
			c.CurrentContext = hostContext
		}
	})
}

// markedContexts returns the contexts that kluster wrote for a cluster entry, under their present names.
func markedContexts(c *api.Config, cluster string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Contexts)), func(name string) bool {
		return c.Contexts[name].Cluster != cluster || creationOf(c.Contexts[name]) == ""
	})
}

// edit applies a change to the kubeconfig in data. If that has no effect, it returns data itself.
func edit(data []byte, apply func(*api.Config)) ([]byte, error) {
	c, err := clientcmd.Load(data)
	if err == nil {
		err = checkNothingIsHidden(data)
	}
	if err != nil {
		return nil, fmt.Errorf("not a kubeconfig: %w", err)
	}

	before := c.DeepCopy()
	apply(c)
	if reflect.DeepEqual(before, c) {
		return data, nil
	}
	return clientcmd.Write(*c)
}

// checkNothingIsHidden refuses kubeconfigs that were concatenated. client-go reads only one of them, so an
// edit would delete the credentials in the others.
func checkNothingIsHidden(data []byte) error {
	documents := yaml.NewDecoder(bytes.NewReader(data))
	for count := 1; ; count++ {
		var keys map[string]yaml.Node // a duplicate is an error
		err := documents.Decode(&keys)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if count > 1 && len(keys) > 0 {
			return errors.New("it has more than one YAML document")
		}
	}
}
