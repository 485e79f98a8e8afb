package nodeimage

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

var versionForm = regexp.MustCompile(`^v\d+\.\d+\.\d+(-rc\.\d+)?$`)

// problems collects the validation errors of a catalog.
type problems struct{ errs []error }

func (p *problems) add(format string, args ...any) {
	p.errs = append(p.errs, fmt.Errorf(format, args...))
}

// problemsIn parses a catalog from YAML and returns its validation errors.
func problemsIn(table string) error {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(table), &document); err != nil {
		return err
	}
	c, err := decodeCatalog(&document)
	if err != nil {
		return err
	}
	return c.validate()
}

func TestEmbeddedCatalogIsValid(t *testing.T) {
	if err := problemsIn(string(configs.Components)); err != nil {
		t.Error(err)
	}
}

func TestValidateReportsEveryProblem(t *testing.T) {
	err := problemsIn(`
kubernetes: [{version: "1.36"}]
components: [{name: a, graph: none, package: x, target: rel, layer: nowhere}, {name: a, graph: none, shared: true}]
images: [{ref: "x:{none}", root: none, files: [{component: b, path: x}]}]
`)
	if err == nil {
		t.Fatal("no error")
	}
	for _, want := range []string{`kubernetes "1.36"`, "component a: twice", `no graph "none"`, "needs one of package, own, c, file, member and extract", "absolute path", `no layer "nowhere"`, "shared, but in no layer", `no root "none"`, `no component "b"`, "has no version of what its name asks for"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
	if err := problemsIn("kubernetes: []\nnonsense: 1"); err == nil || !strings.Contains(err.Error(), "nonsense") {
		t.Errorf("unknown field: %v", err)
	}
}

func TestValidateCRITable(t *testing.T) {
	for says, spoil := range map[string]func(*Catalog){
		"its host is none of the registries": func(c *Catalog) { c.CRI.Registries = nil },
		"needs standIn":                      func(c *Catalog) { c.CRI.Images[0].StandIn = "" },
		"neither conformance":                func(c *Catalog) { c.CRI.Images[0].Conformance = UsedOnly },
		"no root \"nothing\"":                func(c *Catalog) { c.CRI.Images[0].Root = "nothing" },
		"that is from no other":              func(c *Catalog) { c.CRI.Images[2].From = "registry.k8s.io/e2e-test-images/agnhost:{agnhost}" },
		"twice":                              func(c *Catalog) { c.CRI.Images[1].Ref = c.CRI.Images[0].Ref },
		"a graph that there is":              func(c *Catalog) { c.CRI.Graph = "nothing" },
	} {
		c, err := LoadCatalog()
		if err != nil {
			t.Fatal(err)
		}
		spoil(c)
		if err := c.validate(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

// validate returns all problems in a catalog, such as duplicate names, references to undefined
// names, and versions without a module graph.
func (c *Catalog) validate() error {
	p := &problems{}
	if len(c.Kubernetes) == 0 {
		p.add("no Kubernetes version")
	}
	c.unique(p)
	for _, k := range c.Kubernetes {
		for _, name := range k.Without {
			if c.Graph(name) == nil {
				p.add("kubernetes %s: without: no graph %q", k.Version, name)
			}
		}
	}
	for _, g := range c.Graphs {
		c.checkGraph(p, g)
	}
	c.checkSuite(p)
	c.checkCRI(p)
	for _, x := range c.Components {
		c.checkComponent(p, x)
	}
	for _, r := range c.Releases {
		r.check(p)
	}
	for _, r := range c.Roots {
		if r.Suite == "" || len(r.Packages) == 0 || !slices.Contains([]string{"minbase", "extract"}, r.Variant) {
			p.add("root %s: needs a suite, packages, and minbase or extract as its variant", r.Name)
		}
	}
	for _, name := range []string{"node", BuilderRoot} {
		if c.root(name) == nil {
			p.add("no root %q", name)
		}
	}
	for _, img := range c.Images {
		c.checkImage(p, img, c.Images)
		c.checkConformance(p, img)
		c.checkOnDemand(p, img)
	}
	return errors.Join(p.errs...)
}

func (c *Catalog) unique(p *problems) {
	seen := map[string]bool{}
	once := func(kind, name string) {
		if name == "" {
			p.add("%s without a name", kind)
		} else if seen[kind+" "+name] {
			p.add("%s %s: twice", kind, name)
		}
		seen[kind+" "+name] = true
	}
	for _, k := range c.Kubernetes {
		once("kubernetes", k.Version)
		if !versionForm.MatchString(k.Version) {
			p.add("kubernetes %q: not a version like v1.2.3", k.Version)
		}
	}
	for _, g := range c.Graphs {
		once("graph", g.Name)
	}
	for _, x := range c.Components {
		once("component", x.Name)
	}
	for _, r := range c.Releases {
		once("release", r.Name)
	}
	for _, r := range c.Roots {
		once("root", r.Name)
	}
	for _, img := range slices.Concat(c.Images, c.CRI.Images) {
		once("image", img.Ref)
	}
}

func (c *Catalog) root(name string) *Root {
	return named(c.Roots, name, func(r Root) string { return r.Name })
}

func (c *Catalog) checkGraph(p *problems, g Graph) {
	if (len(g.Modules) == 0) != g.Kluster {
		p.add("graph %s: no module", g.Name)
	}
	if len(g.Corrections) > 0 && (g.Differs == "" || g.CGO) {
		p.add("graph %s: corrections need differs, and do not work with cgo", g.Name)
	}
	for _, name := range g.Own {
		if _, err := OwnSource(name); err != nil {
			p.add("graph %s: %w", g.Name, err)
		}
	}
	for _, k := range c.Kubernetes {
		if !semver.IsValid(c.VersionOf(g.Name, k)) {
			p.add("graph %s: no version for Kubernetes %s", g.Name, k.Version)
		}
	}
}

// checkSuite checks that all files of the e2e suite come from the same module graph. The suite is
// optional.
func (c *Catalog) checkSuite(p *problems) {
	if c.Suite.Graph == "" {
		return
	}
	if c.Graph(c.Suite.Graph) == nil {
		p.add("suite: no graph %q", c.Suite.Graph)
	}
	if c.Suite.Test == "" || c.Suite.Specs == "" {
		p.add("suite: needs test and specs")
	}
	for _, x := range c.Suite.Programs {
		if x.Graph != c.Suite.Graph || x.Package == "" || x.Target != "" {
			p.add("suite: program %s: needs a package of the graph %q, and no target", x.Name, c.Suite.Graph)
		}
		if x.Release != "" && c.Release(x.Release) == nil {
			p.add("suite: program %s: no release %q", x.Name, x.Release)
		}
	}
}

func (c *Catalog) checkComponent(p *problems, x Component) {
	if count(x.Package+x.Own, x.C, x.File, x.Member, x.Extract) != 1 {
		p.add("component %s: needs one of package, own, c, file, member and extract", x.Name)
	}
	switch g := c.Graph(x.Graph); {
	case x.Extract != "":
		if c.root(x.Root) == nil || x.Graph != "" {
			p.add("component %s: no root %q, or a graph too", x.Name, x.Root)
		}
	case x.Member != "":
		if x.Release == "" || x.Graph != "" {
			p.add("component %s: a member needs a release, and no graph", x.Name)
		}
	case g == nil:
		p.add("component %s: no graph %q", x.Name, x.Graph)
	case x.Own != "" && !slices.Contains(g.Own, x.Own):
		p.add("component %s: graph %s has no program %q of our own", x.Name, g.Name, x.Own)
	}
	for _, name := range x.Runtimes {
		if _, err := cri.Get(name); err != nil || name == "" {
			p.add("component %s: no runtime %q", x.Name, name)
		}
	}
	if x.Release != "" && c.Release(x.Release) == nil {
		p.add("component %s: no release %q", x.Name, x.Release)
	}
	if (x.Target == "") != (x.Layer == "") || (x.Target != "" && !path.IsAbs(x.Target)) {
		p.add("component %s: needs target, an absolute path, and layer, or neither", x.Name)
	}
	if x.Shared && x.Layer == "" {
		p.add("component %s: shared, but in no layer of the node", x.Name)
	}
	if len(x.Runtimes) > 0 && !x.Shared {
		p.add("component %s: only some container runtimes need it, and so it must be shared", x.Name)
	}
	if x.Layer != "" && !slices.Contains(slices.Concat(RuntimeLayers, HelperLayers, ProgramLayers, []string{NodeLayer}), x.Layer) {
		p.add("component %s: no layer %q", x.Name, x.Layer)
	}
	if x.Version != "" {
		for _, k := range c.Kubernetes {
			if k.Versions[x.Version] == "" {
				p.add("component %s: Kubernetes %s has no version of %q", x.Name, k.Version, x.Version)
			}
		}
	}
}

// checkCRI checks that critest can be built and that each of its images is on one of the listed
// registries. The CRI section is optional.
func (c *Catalog) checkCRI(p *problems) {
	if c.CRI.Graph == "" {
		return
	}
	if c.Graph(c.CRI.Graph) == nil || c.CRI.Test == "" {
		p.add("cri: needs a graph that there is, and test")
	}
	for _, img := range c.CRI.Images {
		c.checkImage(p, img, c.CRI.Images)
		host, _, _ := strings.Cut(img.Ref, "/")
		if !slices.Contains(c.CRI.Registries, host) {
			p.add("cri: image %s: its host is none of the registries", img.Ref)
		}
		if img.StandIn == "" || img.Conformance != "" || img.Pulled {
			p.add("cri: image %s: needs standIn, and neither conformance nor pulled", img.Ref)
		}
	}
}

// checkImage checks that an image's inputs exist. The last argument lists the possible base images.
func (c *Catalog) checkImage(p *problems, img ContainerImage, all []ContainerImage) {
	if img.Root != "" && c.root(img.Root) == nil {
		p.add("image %s: no root %q", img.Ref, img.Root)
	}
	if img.Root == "" && len(img.Extract)+len(img.Append) > 0 {
		p.add("image %s: extract and append need a root", img.Ref)
	}
	if img.From != "" && !slices.ContainsFunc(all, func(o ContainerImage) bool { return o.Ref == img.From && o.From == "" }) {
		p.add("image %s: no image %q that is from no other", img.Ref, img.From)
	}
	if img.From != "" && img.Root != "" {
		p.add("image %s: from and root exclude each other", img.Ref)
	}
	for _, e := range img.Extract {
		if e.Root != "" && c.root(e.Root) == nil {
			p.add("image %s: no root %q", img.Ref, e.Root)
		}
	}
	for _, f := range img.Files {
		if kinds := count(f.Component, f.Graph, f.Text); kinds != 1 || !path.IsAbs(f.Path) {
			p.add("image %s: a file needs one of component, graph and text, and an absolute path", img.Ref)
		}
		if f.Component != "" && c.Component(f.Component) == nil {
			p.add("image %s: no component %q", img.Ref, f.Component)
		}
		if f.Graph != "" && c.Graph(f.Graph) == nil {
			p.add("image %s: no graph %q", img.Ref, f.Graph)
		}
	}
}

// checkConformance checks an image's conformance settings. The image's reference must resolve for
// every Kubernetes version, or for at least one if the image is not in every node.
func (c *Catalog) checkConformance(p *problems, img ContainerImage) {
	isForTests := img.Conformance != "" || img.OtherSpecs
	if !slices.Contains([]string{"", UsedAlso, UsedBuilt, UsedOnly}, img.Conformance) || isForTests != (img.StandIn != "") {
		p.add("image %s: conformance must be %s, %s or %s, with standIn", img.Ref, UsedAlso, UsedBuilt, UsedOnly)
	}
	missing := slices.DeleteFunc(slices.Clone(c.Kubernetes), func(k KubernetesVersion) bool { return c.Uses(k, img) })
	if (img.Conformance == UsedOnly || img.OtherSpecs) && len(missing) < len(c.Kubernetes) {
		return
	}
	for _, k := range missing {
		p.add("image %s: Kubernetes %s has no version of what its name asks for", img.Ref, k.Version)
	}
}

// checkOnDemand checks that an on-demand image is the same for all Kubernetes versions, and that no
// preloaded image is based on an on-demand image.
func (c *Catalog) checkOnDemand(p *problems, img ContainerImage) {
	from := named(c.Images, img.From, func(o ContainerImage) string { return o.Ref })
	if from != nil && from.OnDemand && !img.OnDemand {
		p.add("image %s: it is in node images, but %s, which it is from, is not", img.Ref, img.From)
	}
	if !img.OnDemand {
		return
	}
	if img.Conformance != "" || img.Pinned || img.Pulled {
		p.add("image %s: onDemand excludes conformance, pinned and pulled", img.Ref)
	}
	for _, m := range versionOf.FindAllString(img.Ref, -1) {
		if g := c.Graph(m[1 : len(m)-1]); g == nil || g.Version == "" {
			p.add("image %s: onDemand, but %s depends on the version of Kubernetes", img.Ref, m)
		}
	}
}

// count returns the number of non-empty strings.
func count(texts ...string) int {
	n := 0
	for _, t := range texts {
		if t != "" {
			n++
		}
	}
	return n
}

func TestCatalogsShareNoData(t *testing.T) {
	first, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	want := first.Components[0].Name
	first.Components[0].Name = "changed"
	second, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	if got := second.Components[0].Name; got != want {
		t.Errorf("got %q as the first component, want %q", got, want)
	}
}
