package kubeconfig

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/homedir"
)

// Paths are the files that kubectl would read, in its order: those of
// $KUBECONFIG, a list, or else ~/.kube/config. On Windows, kubectl's home
// directory may also come from USERPROFILE or HOMEDRIVE and HOMEPATH.
func Paths(getenv func(string) string) ([]string, error) {
	list := filepath.SplitList(getenv("KUBECONFIG"))
	list = slices.DeleteFunc(list, func(p string) bool { return p == "" })
	if len(list) > 0 {
		return list, nil
	}
	home := homedir.HomeDir()
	if home == "" {
		return nil, errors.New("neither KUBECONFIG nor HOME is set: name a file with --kubeconfig")
	}
	return []string{filepath.Join(home, ".kube", "config")}, nil
}

// Path is the absolute path of the file that entries go into: explicit, if it is not empty,
// or else, as with kubectl, the first of Paths that exists, or the last.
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
		return "", fmt.Errorf("finding kubeconfig %s: %w", explicit, err)
	}
	return path, nil
}

// Current names the cluster entry of the current context in these files, merged as
// kubectl merges them; "" if there is none, or if a file cannot be read.
func Current(paths []string) string {
	conf, err := (&clientcmd.ClientConfigLoadingRules{Precedence: paths}).Load()
	if err != nil || conf.Contexts[conf.CurrentContext] == nil {
		return ""
	}
	return conf.Contexts[conf.CurrentContext].Cluster
}
