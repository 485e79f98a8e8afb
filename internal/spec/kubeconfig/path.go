package kubeconfig

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/homedir"

	"github.com/kluster-project/kluster/internal/base/input"
)

// Paths returns the files that kubectl would read, in order: the list in $KUBECONFIG, or else
// ~/.kube/config. On Windows, the home directory may also come from USERPROFILE, or HOMEDRIVE and
// HOMEPATH.
func Paths(getenv func(string) string) ([]string, error) {
	list := filepath.SplitList(getenv("KUBECONFIG"))
	list = slices.DeleteFunc(list, func(p string) bool { return p == "" })
	if len(list) > 0 {
		return list, nil
	}
	home := homedir.HomeDir()
	if home == "" {
		return nil, errors.New("neither KUBECONFIG nor HOME is set: pass --kubeconfig")
	}
	return []string{filepath.Join(home, ".kube", "config")}, nil
}

// Path returns the absolute path of the kubeconfig to write to. If no explicit path is given, it
// chooses as kubectl does: the first existing file in Paths, or the last file if none exists.
func Path(explicit string, getenv func(string) string) (string, error) {
	if explicit == "" {
		list, err := Paths(getenv)
		if err != nil {
			return "", err
		}
		explicit = list[len(list)-1]
		for _, path := range list {
			if _, err := os.Stat(path); err == nil {
				explicit = path
				break
			}
		}
	}
	path, err := filepath.Abs(explicit)
	if err != nil {
		return "", fmt.Errorf("resolving kubeconfig path %s: %w", explicit, err)
	}
	return path, nil
}

// Load merges the files as kubectl does.
func Load(paths []string) (*api.Config, error) {
	if err := input.Kubeconfig.Check(paths); err != nil {
		return nil, err
	}
	return (&clientcmd.ClientConfigLoadingRules{Precedence: paths}).Load()
}

// Current merges the files and returns the cluster name of the current context. It
// returns "" if no context is current or a file is unreadable.
func Current(paths []string) string {
	conf, err := Load(paths)
	if err != nil || conf.Contexts[conf.CurrentContext] == nil {
		return ""
	}
	return conf.Contexts[conf.CurrentContext].Cluster
}

// Dangling merges the files and returns the contexts that refer to one of the named cluster
// entries, if that entry does not exist.
func Dangling(paths, clusters []string) []string {
	conf, err := Load(paths)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(conf.Contexts)), func(name string) bool {
		cluster := conf.Contexts[name].Cluster
		return !slices.Contains(clusters, cluster) || conf.Clusters[cluster] != nil
	})
}
