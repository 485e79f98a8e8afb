package v1alpha1

// Prepare lists what to install before "kluster create" returns; see docs/prepare.md. Relative
// paths are resolved against the directory of the configuration file.
type Prepare struct {
	// Images to load into all nodes: names of images in the container engine, or paths of image
	// archives or OCI layout directories. A path is absolute, starts with "./" or "../", or ends
	// with .tar, .tar.gz or .tgz. Default: none.
	Images []string `json:"images,omitempty" jsonschema:"example=app:dev"`
	// Pull the images that the container engine lacks. Default: false.
	Pull *bool `json:"pull,omitempty" flag:"pull the images to load that the container engine lacks"`
	// Manifests, charts and conditions, in the order of your choice. They come before the lists
	// below. Default: none.
	Steps []PrepareStep `json:"steps,omitempty"`
	// Paths of manifest files, directories of manifest files, or kustomizations. Their CRDs and
	// Namespaces are applied before the charts, and all other objects after the charts. Default:
	// none.
	Manifests []string `json:"manifests,omitempty" jsonschema:"example=config/default"`
	// Helm charts to install, in order. Requires helm on the PATH. Default: none.
	Charts []Chart `json:"charts,omitempty"`
	// Conditions to wait for after everything is installed. Default: none.
	Wait []Wait `json:"wait,omitempty"`
}

// PrepareStep is one step of preparing a cluster. Exactly one field must be set.
type PrepareStep struct {
	// Path of a manifest file, a directory of manifest files, or a kustomization. Default: none.
	Manifest string `json:"manifest,omitempty"`
	// Helm chart to install. Default: none.
	Chart *Chart `json:"chart,omitempty"`
	// Condition to wait for. Default: none.
	Wait *Wait `json:"wait,omitempty"`
}

// Wait is a condition to wait for, as "kubectl wait" does. Its objects need not exist yet.
type Wait struct {
	// An object as TYPE/NAME, or a TYPE for all its objects in the namespace. Required.
	Resource string `json:"resource" jsonschema:"example=deployment/db"`
	// The value of kubectl's --for flag, such as "condition=Ready", "jsonpath={.status.phase}=Running",
	// "create" or "delete". Required.
	For string `json:"for"`
	// Namespace of the objects. Default: default.
	Namespace string `json:"namespace,omitempty"`
	// Label selector for the objects of a TYPE. Default: none.
	Selector string `json:"selector,omitempty"`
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
	// Whether Helm waits until the chart's objects are ready. Turn it off for a chart whose pods wait
	// for its post-install hook. Default: true.
	Wait *bool `json:"wait,omitempty"`
	// Further arguments for "helm upgrade --install". Helm runs in the working directory. Default: none.
	Args []string `json:"args,omitempty"`
}
