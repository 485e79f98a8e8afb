package clusterconfig

import (
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// mirrors validates the requested mirrors and returns them sorted by registry.
func mirrors(w *rawConfig, p *problems) []nodespec.Mirror {
	var all []nodespec.Mirror
	for _, of := range slices.Sorted(maps.Keys(w.Registries.Mirrors)) {
		field := item("registries.mirrors", of)
		if complaint, hint := checkRegistry(of, "mirror"); complaint != "" {
			p.add(field, hint, "%s", complaint)
			continue
		}
		m := nodespec.Mirror{Of: of}
		for i, text := range w.Registries.Mirrors[of] {
			if complaint, hint := checkEndpoint(text); complaint != "" {
				p.add(item(field, i), hint, "%s", complaint)
				continue
			}
			m.Endpoints = append(m.Endpoints, strings.TrimRight(text, "/"))
		}
		if len(w.Registries.Mirrors[of]) == 0 {
			p.add(field, "add one, as in "+of+": [https://mirror.example]", "must have at least one URL")
		}
		all = append(all, m)
	}
	return all
}

// checkEndpoint validates a mirror URL. The returned message never includes the URL's password.
func checkEndpoint(text string) (complaint, hint string) {
	e, err := cri.ParseEndpoint(text)
	switch {
	case strings.Contains(text, "@"):
		return "the URL must not contain credentials: anyone who can read the cluster's configuration would see them", "use a mirror that does not require authentication"
	case err != nil:
		return err.Error(), "use a URL such as https://mirror.example:5000"
	case strings.HasPrefix(e.Prefix+"/", "v2/"):
		return quote(text) + " must not include the /v2 API prefix, which is added automatically", "remove /v2"
	}
	return "", ""
}

// credentials validates registries.credentials and returns it sorted, without duplicates.
func credentials(w *rawConfig, p *problems) []string {
	for i, name := range w.Registries.Credentials {
		if complaint, hint := checkCredentials(name); complaint != "" {
			p.add(item("registries.credentials", i), hint, "%s", complaint)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(w.Registries.Credentials)))
}

func checkCredentials(name string) (complaint, hint string) {
	switch {
	case name == "":
		return "registry name is required", "use a name such as ghcr.io"
	case !registryPattern.MatchString(name):
		return quote(name) + " is not a valid registry name", "use a name such as ghcr.io or registry.example:5000"
	case name == "registry-1.docker.io", name == "index.docker.io":
		return "Docker Hub image names do not start with " + name, "did you mean \"docker.io\"?"
	}
	return "", ""
}

// mirrorsFromFlags applies REGISTRY=URL flags, which replace all of the file's mirrors for that
// registry.
func (w *rawConfig) mirrorsFromFlags(texts []string, p *problems) {
	all := map[string][]string{}
	maps.Copy(all, w.Registries.Mirrors)
	for _, text := range texts {
		of, at, ok := strings.Cut(text, "=")
		if !ok {
			p.add("--registry-mirror "+text, "", "must be REGISTRY=URL, such as docker.io=https://mirror.example")
			continue
		}
		field := item("registries.mirrors", of)
		if p.flags[field] == "" {
			delete(all, of)
		}
		p.given(field, "--registry-mirror "+of)
		all[of] = append(all[of], at)
	}
	w.Registries.Mirrors = all
}
