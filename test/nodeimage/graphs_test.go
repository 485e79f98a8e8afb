package nodeimage_test

import (
	"maps"
	"path/filepath"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func catalog() *nodeimage.Catalog {
	GinkgoHelper()
	c, err := nodeimage.LoadCatalog()
	Expect(err).NotTo(HaveOccurred())
	return c
}

// substitutes returns the modules for which the catalog declares a different version than
// upstream's.
func substitutes(g nodeimage.Graph, k nodeimage.KubernetesVersion) map[string]string {
	all := map[string]string{}
	maps.Copy(all, g.Replace)
	maps.Copy(all, catalog().Substitutes(g, k))
	return all
}

var _ = Describe("The module graphs of source builds", func() {
	It("select the versions of upstream's go.mod", func(ctx SpecContext) {
		c, problems := catalog(), map[string][]string{}
		for _, k := range c.Kubernetes {
			for _, g := range c.Graphs {
				version := c.VersionOf(g.Name, k)
				name := g.Name + "-" + version
				if _, seen := problems[name]; seen || slices.Contains(k.Without, g.Name) {
					continue
				}
				want := versions{}
				for _, m := range g.Modules {
					for path, v := range upstream(ctx, module.Version{Path: m, Version: g.ModuleVersion(version)}) {
						if semver.Compare(v.Version, want[path].Version) > 0 {
							want[path] = v
						}
					}
				}
				ours := readMod(filepath.Join("../../configs/modules", name, "mod"))
				problems[name] = deviations(want, required(ours, ""), substitutes(g, k))
				if g.Kluster && len(ours.Exclude) > 0 { // this graph has no upstream to compare with
					problems[name] = append(problems[name], "excludes versions that its dependencies require")
				}
			}
		}
		Expect(problems).To(HaveKey("runc-" + c.Graph("runc").Version))
		maps.DeleteFunc(problems, func(_ string, found []string) bool { return len(found) == 0 })
		Expect(problems).To(BeEmpty())
	})
})
