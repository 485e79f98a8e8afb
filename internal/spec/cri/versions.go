package cri

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// The products whose version can be chosen. Each names a release in releases.yaml.
const (
	Containerd = "containerd"
	CRIO       = "cri-o"
	CRIDockerd = "cri-dockerd"
	Docker     = "docker"
	Runc       = "runc"
	Crun       = "crun"
)

// Versions maps products to versions, which may be partial: "v1.7" or "v1.7.36". A product that is not
// listed has its default version.
type Versions map[string]string

// NameOf returns the name of a runtime without its versions.
func NameOf(text string) string {
	if i := strings.IndexAny(text, "@+"); i > 0 {
		return text[:i]
	}
	return text
}

func parseVersions(text string, products []string) (Versions, error) {
	var versions Versions
	for i, term := range strings.Split(text, "+") {
		product, number, hasVersion := strings.Cut(term, "@")
		if i == 0 && !hasVersion {
			continue
		}
		if len(products) == 0 {
			return nil, fmt.Errorf("invalid runtime %q: %s has only one version", text, NameOf(text))
		}
		if !slices.Contains(products, product) {
			return nil, fmt.Errorf("invalid runtime %q: only these versions can be chosen: %s", text, strings.Join(products, ", "))
		}
		if versions[product] != "" {
			return nil, fmt.Errorf("invalid runtime %q: %s has two versions", text, product)
		}

		version := "v" + strings.TrimPrefix(number, "v")
		if !semver.IsValid(version) {
			return nil, fmt.Errorf("invalid runtime %q: the version must look like %s@%s", text, product, Oldest(product)[1:])
		}
		if oldest := Oldest(product); semver.Compare(version, oldest) < 0 && !Matches(version, oldest) {
			return nil, fmt.Errorf("%s %s is too old: kluster supports %s and later", product, number, oldest[1:])
		}
		versions = versions.With(Versions{product: version})
	}
	return versions, nil
}

// Matches reports whether a full version is the wanted one, or belongs to the wanted major or minor version.
func Matches(wanted, version string) bool {
	return wanted == version || wanted == semver.MajorMinor(version) || wanted == semver.Major(version)
}

// Text returns the name of a container runtime or an OCI runtime with the versions of its products, in the
// form that Parse reads.
func Text(name string, v Versions) string {
	products := OCI{Name: name}.Products()
	if runtime, err := Get(name); err == nil && name != "" {
		products = runtime.Products
	}

	text := name
	for _, product := range products {
		if v[product] == "" {
			continue
		}
		if product != name {
			text += "+" + product
		}
		text += "@" + strings.TrimPrefix(v[product], "v")
	}
	return text
}

// Products lists the software of an OCI runtime whose version can be chosen.
func (o OCI) Products() []string {
	if !slices.Contains(OCIProducts(), o.Name) {
		return nil
	}
	return []string{o.Name}
}

// OCIProducts lists the OCI runtimes whose version can be chosen. Every node has them.
func OCIProducts() []string { return []string{Runc, Crun} }

// OCITexts returns the OCI runtimes that have a version, in the form that Parse reads.
func (v Versions) OCITexts() []string {
	var texts []string
	for _, product := range OCIProducts() {
		if v[product] != "" {
			texts = append(texts, Text(product, v))
		}
	}
	return texts
}

// With returns the versions of both sets, preferring the other's. It returns nil if there are none.
func (v Versions) With(other Versions) Versions {
	if len(v)+len(other) == 0 {
		return nil
	}
	all := Versions{}
	maps.Copy(all, v)
	maps.Copy(all, other)
	return all
}

// Only returns the versions of the given products, or nil if there are none.
func (v Versions) Only(products ...string) Versions {
	var kept Versions
	for _, product := range products {
		if v[product] != "" {
			kept = kept.With(Versions{product: v[product]})
		}
	}
	return kept
}

// Products returns the listed products in alphabetical order.
func (v Versions) Products() []string { return slices.Sorted(maps.Keys(v)) }

// ParseAll reads the container runtimes of one node image, and the OCI runtimes among its extra layers. It
// returns the names of the container runtimes in the order of Known, or the default if there are none.
func ParseAll(runtimes, extra []string) ([]string, Versions, error) {
	var all Versions
	texts := map[string]string{}
	for _, text := range runtimes {
		c, err := Parse(text, "")
		if err != nil {
			return nil, nil, err
		}
		if other := texts[c.Name]; other != "" && other != Text(c.Name, c.Versions) {
			return nil, nil, fmt.Errorf("one node image cannot hold both %s and %s", other, text)
		}
		texts[c.Name] = Text(c.Name, c.Versions)
		if all, err = all.join(c.Versions); err != nil {
			return nil, nil, err
		}
	}

	for _, text := range extra {
		if text == NameOf(text) {
			continue
		}
		c, err := Parse("", text)
		if err != nil {
			return nil, nil, err
		}
		if all, err = all.join(c.Versions); err != nil {
			return nil, nil, err
		}
	}

	if len(texts) == 0 {
		return []string{Default}, all, nil
	}
	return slices.DeleteFunc(Known(), func(name string) bool { return texts[name] == "" }), all, nil
}

// join is like With, but fails if the sets disagree.
func (v Versions) join(other Versions) (Versions, error) {
	for _, product := range other.Products() {
		if v[product] != "" && v[product] != other[product] {
			return nil, fmt.Errorf("one node image cannot hold both %s %s and %s", product, v[product][1:], other[product][1:])
		}
	}
	return v.With(other), nil
}

// KnownVersions maps each product to the full versions that kluster knows: the default, then the others
// from newest to oldest.
type KnownVersions map[string][]string

// Parse is like the function Parse, but also rejects a partial version that is unknown.
func (k KnownVersions) Parse(runtimeText, ociText string) (Choice, error) {
	c, err := Parse(runtimeText, ociText)
	if err != nil {
		return Choice{}, err
	}
	_, err = k.Resolve(c.Versions)
	return c, err
}

// Resolve completes partial versions. Full versions need not be known.
func (k KnownVersions) Resolve(wanted Versions) (Versions, error) {
	full := maps.Clone(wanted)
	for _, product := range wanted.Products() {
		version := wanted[product]
		if semver.Canonical(version) == version {
			continue
		}
		i := slices.IndexFunc(k[product], func(known string) bool { return Matches(version, known) })
		if i < 0 {
			return nil, fmt.Errorf("unknown version %s@%s: use a full version, or one of: %s",
				product, version[1:], strings.Join(k.Minors(product), ", "))
		}
		full[product] = k[product][i]
	}
	return full, nil
}

// Minors returns the known minor versions of a product, such as "1.7".
func (k KnownVersions) Minors(product string) []string {
	var minors []string
	for _, version := range k[product] {
		minors = append(minors, semver.MajorMinor(version)[1:])
	}
	return slices.Compact(minors)
}

// Choices returns a runtime's name with each known minor version of each of its products.
func (k KnownVersions) Choices(name string) []string {
	var choices []string
	for _, product := range Products() {
		if OwnerOf(product) != name {
			continue
		}
		for _, minor := range k.Minors(product) {
			choices = append(choices, Text(name, Versions{product: minor}))
		}
	}
	return choices
}

// OwnerOf returns the container runtime or OCI runtime with which a product's version is usually chosen.
func OwnerOf(product string) string {
	if product == Docker {
		return CRIDockerd
	}
	return product
}
