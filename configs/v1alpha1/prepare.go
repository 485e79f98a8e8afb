package v1alpha1

// Prepare lists what to install before "kluster create" returns; see docs/prepare.md. Relative
// paths are resolved against the directory of the configuration file.
type Prepare struct {
	// Images to load into all nodes: names of images in the container engine, or paths of image
	// archives or OCI layout directories. A path is absolute, starts with "./" or "../", or ends
	// with .tar, .tar.gz or .tgz. Default: none.
	Images []string `json:"images,omitempty" jsonschema:"example=app:dev"`
	// Paths of manifest files, directories of manifest files, or kustomizations. Their CRDs and
	// Namespaces are applied before the charts, and all other objects after the charts. Default:
	// none.
	Manifests []string `json:"manifests,omitempty" jsonschema:"example=config/default"`
	// Helm charts to install, in order. Requires helm on the PATH. Default: none.
	Charts []Chart `json:"charts,omitempty"`
}

// Chart is a Helm release to install.
type Chart struct {
	// Name of the release. Default: the last element of chart, without a version.
	Name string `json:"name,omitempty" jsonschema:"maxLength=53"`
	// Path of a chart directory or archive, a reference such as "oci://example.com/charts/web" or
	// "REPO/NAME", or a chart name if the repo field is set. Required.
	Chart string `json:"chart"`
	// URL of the chart repository. Default: none.
	Repo string `json:"repo,omitempty"`
	// Version or version range of a chart that is not local. Default: the latest version.
	Version string `json:"version,omitempty"`
	// Namespace of the release, which is created if necessary. Default: default.
	Namespace string `json:"namespace,omitempty"`
	// Paths of values files. Later files override earlier ones. Default: none.
	ValuesFiles []string `json:"valuesFiles,omitempty"`
	// Values that override the values files. Default: none.
	Values Document `json:"values,omitempty"`
}
