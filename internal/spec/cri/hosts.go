package cri

import (
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// takeHosts removes containerd 1.x registry settings from conf and returns them as hosts.toml
// files. This is needed because containerd 2 does not support the old TLS settings. It also does
// not support the old mirror settings if config_path is set.
func takeHosts(conf tomlTree) []nodespec.File {
	registry := tableIn(conf, "plugins", pluginImages, "registry")
	if at, _ := registry["config_path"].(string); at != "" && at != containerdHosts {
		return nil
	}
	mirrors, configs := tableIn(registry, "mirrors"), tableIn(registry, "configs")
	named := map[string][]string{} // endpoints, keyed by registry
	for name := range mirrors {
		named[name] = texts(tableIn(mirrors, name)["endpoint"])
	}
	for host := range configs {
		if own := "https://" + host; tableIn(configs, host, "tls") != nil && !slices.Contains(named[host], own) {
			named[host] = append(named[host], own)
		}
	}
	var files []nodespec.File
	for _, name := range slices.Sorted(maps.Keys(named)) {
		text := ""
		for _, endpoint := range named[name] {
			text += hostText(endpoint, configs)
		}
		dir := strings.Replace(name, "*", "_default", 1)
		files = append(files, textFile(path.Join(containerdHosts, dir, "hosts.toml"), text))
	}
	if len(files) > 0 {
		delete(registry, "mirrors")
		for host := range configs {
			delete(tableIn(configs, host), "tls")
		}
		registry["config_path"] = containerdHosts
	}
	return files
}

// hostText returns the hosts.toml entry for an endpoint, including its TLS settings.
func hostText(endpoint string, configs tomlTree) string {
	text := fmt.Sprintf("[host.%s]\ncapabilities = [\"pull\", \"resolve\"]\n", encode.TOML(endpoint))
	u, err := url.Parse(endpoint)
	if err != nil {
		return text
	}
	if strings.Trim(u.Path, "/") != "" {
		text += "override_path = true\n"
	}
	tls := tableIn(configs, u.Host, "tls")
	if skip, _ := tls["insecure_skip_verify"].(bool); skip {
		text += "skip_verify = true\n"
	}
	ca, _ := tls["ca_file"].(string)
	cert, _ := tls["cert_file"].(string)
	key, _ := tls["key_file"].(string)
	if ca != "" {
		text += fmt.Sprintf("ca = %s\n", encode.TOML(ca))
	}
	if cert != "" {
		text += fmt.Sprintf("client = [[%s, %s]]\n", encode.TOML(cert), encode.TOML(key))
	}
	return text
}

// tableIn returns the nested table at the given keys, or nil.
func tableIn(t tomlTree, names ...string) tomlTree {
	for _, name := range names {
		t, _ = t[name].(tomlTree)
	}
	return t
}

func texts(list any) []string {
	all, _ := list.([]any)
	var out []string
	for _, e := range all {
		if s, ok := e.(string); ok {
			out = append(out, s)
		}
	}
	return out
}
