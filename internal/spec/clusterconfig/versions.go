package clusterconfig

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/kindrelease"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

var (
	kindImage = regexp.MustCompile(`^(?:.*/)?kindest/node(?::([^@]*))?(?:@(.*))?$`)
	// klusterImage matches kluster's node image names. The tag is the Kubernetes version plus a
	// hash of the build inputs. The "+" in a Kubernetes CI version is written as "_".
	klusterImage = regexp.MustCompile(`^` + regexp.QuoteMeta(nodespec.ImageRepository) +
		`:(v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+|-[a-z0-9.]+_[0-9a-f]+)?)(?:-[0-9a-f]+)?(?:@.*)?$`)
)

// HasKindName reports whether an image is named kindest/node, in any registry.
func HasKindName(image string) bool { return kindImage.MatchString(image) }

// IsKindsOwn reports whether a reference names kind's repository on Docker Hub.
func IsKindsOwn(image string) bool {
	registry, _, _ := strings.Cut(image, "kindest/node")
	return HasKindName(image) && slices.Contains([]string{"", "docker.io/", "index.docker.io/", "registry-1.docker.io/"}, registry)
}

// versionRequest is a requested Kubernetes version and the field it came from.
type versionRequest struct {
	version, field string
	// fromKindImage is true if the version is the tag of a kindest/node image.
	fromKindImage bool
}

// resolveVersion determines the cluster's Kubernetes version. kluster cannot run kindest/node
// images, so their tags only select the version.
func resolveVersion(w *rawConfig, c *Cluster, o Options, p *problems) {
	var requests []versionRequest
	add := func(v versionRequest) {
		if v.version != "" {
			requests = append(requests, v)
		}
	}
	o.IsNodeImage = askOnce(o.IsNodeImage)
	ofImage := w.versionOfImage(&w.Image, "image", o, p)
	add(versionRequest{version: givenVersion(w, o, p), field: "kubernetesVersion"})
	add(ofImage)
	for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
		for i := range w.Nodes {
			n := &w.Nodes[i]
			if (n.Role == string(nodespec.RoleWorker)) != (role == nodespec.RoleWorker) {
				continue
			}
			v := w.versionOfImage(&n.Image, item("nodes", i)+".image", o, p)
			if v.fromKindImage && n.KubernetesVersion == "" && role == nodespec.RoleWorker && len(requests) > 0 {
				if v.version != requests[0].version { // this is how kind's users request an older kubelet
					n.KubernetesVersion = v.version
				}
				continue
			}
			add(v)
		}
	}
	usesDefaultImage := w.Image == "" && slices.ContainsFunc(w.Nodes, func(n v1alpha1.Node) bool { return n.Image == "" })
	if len(requests) == 0 && usesDefaultImage {
		add(w.kindDefault(o, p))
	}
	for _, other := range requests[min(1, len(requests)):] {
		if first := requests[0]; other.version != first.version {
			p.add(other.field, "use the same version in both", "Kubernetes %s conflicts with %s, which requests %s", other.version, p.displayName(first.field), first.version)
		}
	}
	c.Image, c.ImageFrom = w.Image, w.ImageFrom
	if w.ImageFrom != "" && len(o.ImageSources) > 0 && !slices.Contains(o.ImageSources, w.ImageFrom) {
		p.add("imageFrom", "use one of: "+strings.Join(o.ImageSources, ", "), "unknown image source %q", w.ImageFrom)
	}
	switch {
	case len(requests) > 0:
		c.KubernetesVersion = requests[0].version
	case usesDefaultImage && len(o.KubernetesVersions) > 0:
		c.KubernetesVersion = o.KubernetesVersions[0]
	}
}

func (w *rawConfig) note(text string) {
	if !slices.Contains(w.notes, text) {
		w.notes = append(w.notes, text)
	}
}

// givenVersion resolves kubernetesVersion. With a custom image, any full version is accepted.
func givenVersion(w *rawConfig, o Options, p *problems) string {
	if w.KubernetesVersion == "" {
		return ""
	}
	version := kubeversion.Normalize(w.KubernetesVersion)
	if w.Image != "" && semver.Canonical(version)+semver.Build(version) == version {
		return version
	}
	return checkedVersion(w.KubernetesVersion, "kubernetesVersion", o, p)
}

// checkedVersion resolves a requested version to a full version. It returns "" if it cannot.
func checkedVersion(request, field string, o Options, p *problems) string {
	version, err := kubeversion.Resolve(request, o.KubernetesVersions, o.lookupVersion)
	if bad, ok := errors.AsType[*kubeversion.Error](err); ok {
		p.add(field, bad.Hint, "%s", bad.Message)
	} else if err != nil {
		p.failed = err
	}
	return version
}

func (o Options) lookupVersion(label string) (string, error) {
	if o.LookupVersion == nil {
		return "", &kubeversion.Error{Message: "version label " + label + " cannot be used here", Hint: "specify a full version"}
	}
	return o.LookupVersion(label)
}

// versionOfImage returns the Kubernetes version in an image's tag, if any. If the image is one of
// kind's, which kluster cannot run, it also clears *image so that the default image is used.
func (w *rawConfig) versionOfImage(image *string, field string, o Options, p *problems) versionRequest {
	if m := klusterImage.FindStringSubmatch(*image); m != nil {
		return versionRequest{version: kubeversion.Normalize(m[1]), field: field}
	}
	m := kindImage.FindStringSubmatch(*image)
	if m == nil {
		return versionRequest{}
	}
	isOwn, unknown := o.IsNodeImage(*image)
	if isOwn {
		return versionRequest{}
	}
	if unknown != nil {
		w.note(fmt.Sprintf("WARNING: using kluster's node image instead of %s, which is assumed to be kind's (%v); "+
			"if kluster built it, pull it first", *image, unknown))
	} else {
		w.note(fmt.Sprintf("using kluster's node image instead of %s, which is built for kind", *image))
	}
	*image = ""
	if p.displayName("kubernetesVersion") == "--kubernetes-version" && p.displayName(field) != "--image" {
		return versionRequest{} // the flag overrides the file's tag
	}
	tag := cmp.Or(m[1], kindrelease.VersionOf(m[2]))
	return versionRequest{version: w.versionOfKindTag(tag, field, o, p), field: field, fromKindImage: true}
}

// askOnce wraps Options.IsNodeImage, which may query a registry, because most nodes have the same image.
func askOnce(isNodeImage func(string) (bool, error)) func(string) (bool, error) {
	answers := map[string]func() (bool, error){}
	return func(image string) (bool, error) {
		if isNodeImage == nil {
			return false, nil
		}
		if answers[image] == nil {
			answers[image] = sync.OnceValues(func() (bool, error) { return isNodeImage(image) })
		}
		return answers[image]()
	}
}

func (w *rawConfig) versionOfKindTag(tag, field string, o Options, p *problems) string {
	version := kubeversion.Normalize(tag) // users may omit the "v" if the image is pinned by digest
	switch row := kubeversion.NewestOfMinor(version, o.KubernetesVersions); {
	case !semver.IsValid(version):
		p.add(field, "add the version as its tag, as in kindest/node:v1.36.1",
			"cannot determine the Kubernetes version: the kindest/node image has no version tag, and no digest that kluster knows")
		return ""
	case row != "" && version != semver.MajorMinor(version) && !kubeversion.Supported(version) && !slices.Contains(o.KubernetesVersions, version):
		p.add(field, "use an available version, such as kindest/node:"+row, "Kubernetes %s is not a release that kluster can download", version)
		return ""
	}
	return checkedVersion(version, field, o, p)
}
