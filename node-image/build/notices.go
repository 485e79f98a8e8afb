package build

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"text/tabwriter"

	"go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const (
	componentsHeader = `Third-party software in this kluster node image

Licenses are SPDX expressions; their texts are at https://spdx.org/licenses/.
A binary also contains the libraries that its source code names, under their own licenses.

COMPONENT	VERSION	LICENSE	SOURCE
`
	imagesHeader = `
A preloaded image can also contain packages of its base distribution, under their own licenses.

IMAGE	VERSION	LICENSE	SOURCE
`
	packagesHeader = `
The license of a Debian package is in /usr/share/doc/PACKAGE/copyright of the node or the
image in which it is installed. The source code of every version, with its license, is
linked from https://snapshot.debian.org/binary/PACKAGE/.

PACKAGE	VERSION
`
)

// notices returns the text of a node image's /usr/share/doc/kluster/THIRD_PARTY_NOTICES.
func notices(m nodespec.Manifest) (string, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return "", err
	}
	var table licenses
	if err := yaml.Unmarshal(configs.Licenses, &table); err != nil {
		return "", fmt.Errorf("reading configs/licenses.yaml: %w", err)
	}

	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	var packages []string
	fmt.Fprint(w, componentsHeader)
	for _, c := range m.Components {
		if c.Source == "debian" {
			packages = append(packages, c.Name+"\t"+c.Version)
			continue
		}
		l, ok := table.ofComponent(catalog, c.Name)
		if !ok {
			return "", fmt.Errorf("component %s is missing from configs/licenses.yaml", c.Name)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", c.Name, c.Version, l.License, l.Source)
	}

	fmt.Fprint(w, imagesHeader)
	for _, img := range m.Images {
		repository, tag, _ := strings.Cut(img.Ref, ":")
		l, ok := table.ofImage(repository)
		if !ok {
			return "", fmt.Errorf("image %s is missing from configs/licenses.yaml", repository)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", repository, tag, l.License, l.Source)
	}

	for _, p := range m.Packages {
		packages = append(packages, p.Name+"\t"+p.Version)
	}
	slices.Sort(packages)
	fmt.Fprintln(w, packagesHeader+strings.Join(slices.Compact(packages), "\n"))
	err = w.Flush()
	return text.String(), err
}

// license is a row of configs/licenses.yaml.
type license struct {
	License, Source string
	Names, Images   []string
}

type licenses []license

func (t licenses) ofComponent(catalog *nodeimage.Catalog, name string) (license, bool) {
	names := []string{name}
	if c := catalog.Component(name); c != nil {
		names = append(names, c.Graph, c.Release)
	}
	for _, name := range names {
		if i := slices.IndexFunc(t, func(l license) bool { return slices.Contains(l.Names, name) }); i >= 0 {
			return t[i], true
		}
	}
	return license{}, false
}

func (t licenses) ofImage(repository string) (license, bool) {
	for _, l := range t {
		for _, pattern := range l.Images {
			if ok, _ := path.Match(pattern, repository); ok {
				return l, true
			}
		}
	}
	return license{}, false
}
