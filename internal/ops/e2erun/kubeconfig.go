package e2erun

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
)

// kubeconfigFiles splits a list like the one in $KUBECONFIG, unless a file has that name.
func kubeconfigFiles(list string) []string {
	if _, err := os.Stat(list); err == nil {
		return []string{list}
	}
	return xslices.Filter(filepath.SplitList(list), func(file string) bool { return file != "" })
}

// AbsoluteKubeconfig makes each path in a value of Target.Kubeconfig absolute.
func AbsoluteKubeconfig(list string) string {
	files := kubeconfigFiles(list)
	for i, file := range files {
		if abs, err := filepath.Abs(file); err == nil {
			files[i] = abs
		}
	}
	return strings.Join(files, string(filepath.ListSeparator))
}

// externalName returns the name of a cluster that kluster did not create.
func externalName(t Target) string { return cmp.Or(t.Context, filepath.Base(t.Kubeconfig)) }

// externalTarget returns the target for a cluster that kluster did not create. The specs get a kubeconfig with
// its context alone, so that they cannot reach another cluster even if the user's files change.
func externalTarget(chosen Target, cleanups *cleanups) (*target, error) {
	config, err := loadContext(chosen.Kubeconfig, chosen.Context)
	if err != nil {
		return nil, err
	}
	dir, err := cleanups.tempDir()
	if err != nil {
		return nil, err
	}
	t := &target{name: externalName(chosen), kubeconfig: filepath.Join(dir, "kubeconfig"), context: config.CurrentContext}
	t.namespace = cmp.Or(config.Contexts[config.CurrentContext].Namespace, "default")
	if err := clientcmd.WriteToFile(*config, t.kubeconfig); err != nil {
		return nil, fmt.Errorf("writing kubeconfig: %w", err)
	}
	if t.config, err = clientcmd.NewDefaultClientConfig(*config, nil).ClientConfig(); err != nil {
		return nil, invalidKubeconfig(chosen.Kubeconfig, err)
	}
	return connect(t)
}

// loadContext merges a list of files as kubectl does, and returns the part that one context needs.
func loadContext(list, context string) (*clientcmdapi.Config, error) {
	files := kubeconfigFiles(list)
	exists := func(file string) bool {
		_, err := os.Stat(file)
		return err == nil
	}
	if !slices.ContainsFunc(files, exists) {
		return nil, usageError(fmt.Errorf("--kubeconfig: %s: no such file", list),
			"specify the kubeconfig of a running cluster, or remove --kubeconfig and --context to use a kluster cluster")
	}
	config, err := kubeconfig.Load(files)
	if err != nil {
		return nil, invalidKubeconfig(list, err)
	}

	config.CurrentContext = cmp.Or(context, config.CurrentContext)
	if config.Contexts[config.CurrentContext] == nil {
		return nil, missingContext(list, config)
	}
	if err := clientcmdapi.MinifyConfig(config); err != nil {
		return nil, invalidKubeconfig(list, err)
	}
	return config, nil
}

func missingContext(list string, config *clientcmdapi.Config) error {
	err := fmt.Errorf("context %q does not exist", config.CurrentContext)
	if config.CurrentContext == "" {
		err = errors.New("no current context is set")
	}
	if len(config.Contexts) == 0 {
		return invalidKubeconfig(list, err)
	}
	names := slices.Sorted(maps.Keys(config.Contexts))
	return usageError(fmt.Errorf("kubeconfig %s: %w", list, err), "use --context with one of: "+strings.Join(names, ", "))
}

func invalidKubeconfig(path string, err error) error {
	return usageError(fmt.Errorf("kubeconfig %s: %w", path, err), "specify a valid kubeconfig with a current context")
}
