package nodeimages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
)

// RunsOf returns the runtimes that a node would have if it were created from the image with
// manifest m. It returns an error if the image lacks a runtime that the node requires.
func RunsOf(n clusterconfig.Node, m nodespec.Manifest) (cri.Choice, error) {
	if !slices.Contains(m.Runtimes, n.Runtime) {
		return cri.Choice{}, fmt.Errorf("the image has %s but not container runtime %s; to build an image with it, run: kluster build node-image --runtime %s",
			strings.Join(m.Runtimes, ", "), n.Runtime, n.RuntimeText())
	}
	choice, err := cri.Choose(n.Runtime, n.OCIRuntime, VersionsOf(m))
	if err != nil {
		return choice, err
	}
	choice.Installed, choice.InstalledOCI = m.Runtimes, OCIOf(m)
	oci := choice.OCI
	if n.OCIRuntime != "" && !slices.Contains(choice.InstalledOCI, oci.Name) {
		return choice, fmt.Errorf("the image has %s but not OCI runtime %s; to build an image with it, run: kluster build node-image --oci-runtime %s",
			strings.Join(choice.InstalledOCI, ", "), oci.Name, oci.Name)
	}
	if other := Differing(m, n.Versions, n.Versions.Products()...); len(other) > 0 {
		product := other[0]
		has := cmp.Or(VersionsOf(m)[product], "of an unknown version")
		build := "kluster build node-image --runtime " + n.RuntimeText() + " --oci-runtime " + cri.Text(oci.Name, n.Versions)
		return choice, fmt.Errorf("the image has %s %s, not %s; to build an image with it, run: %s",
			product, has, n.Versions[product], build)
	}
	if err := choice.CheckKubelet(cmp.Or(n.KubernetesVersion, m.Kubernetes), ReleasesOf(m)); err != nil {
		return choice, err
	}
	return choice, choice.CheckOCI()
}

// Suits is like RunsOf for an image that the user did not name. Such an image must also have the default
// versions wherever the node chooses none.
func Suits(n clusterconfig.Node, m nodespec.Manifest) error {
	runs, err := RunsOf(n, m)
	if err != nil {
		return err
	}
	if other := Differing(m, n.Versions, slices.Concat(runs.Products, cri.OCIProducts())...); len(other) > 0 {
		return fmt.Errorf("the image has %s %s, not the default version", other[0], m.ChosenVersions[other[0]])
	}
	return nil
}

// OCIOf returns the names of the OCI runtimes in an image.
func OCIOf(m nodespec.Manifest) []string {
	return slices.DeleteFunc(cri.OCINames(), func(name string) bool { return !hasComponent(m, name) })
}

func hasComponent(m nodespec.Manifest, name string) bool {
	return slices.ContainsFunc(m.Components, func(c nodespec.ComponentRecord) bool { return c.Name == name })
}

// ExtraOf lists an image's optional components: OCI runtimes, load balancers and the registry.
func ExtraOf(m nodespec.Manifest) []string {
	extra := append(OCIOf(m), slices.DeleteFunc(loadbalancer.Names(), func(name string) bool { return CheckBalancer(name, m) != nil })...)
	if hasComponent(m, registryserver.Component) {
		extra = append(extra, registryserver.Component)
	}
	return extra
}

// CheckControlPlane checks that a control plane node's image includes the named load balancer. It
// skips load balancers that do not run on the control plane nodes.
func CheckControlPlane(balancer string, m nodespec.Manifest) error {
	if !loadbalancer.Get(balancer).Virtual {
		return nil
	}
	return CheckBalancer(balancer, m)
}

// CheckBalancer checks that an image includes the named load balancer.
func CheckBalancer(name string, m nodespec.Manifest) error {
	kind := loadbalancer.Get(name)
	if kind.Package == "" || hasComponent(m, kind.Package) {
		return nil
	}
	return fmt.Errorf("the image does not include load balancer %s; build one that does: kluster build node-image --api-balancer %s", kind.Name, kind.Name)
}
