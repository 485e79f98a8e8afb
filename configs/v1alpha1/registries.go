package v1alpha1

// Registries configures how nodes pull images.
type Registries struct {
	// Enables a local registry that clusters share. Push an image to localhost:5001, then use the
	// same image name in pods. Default: disabled.
	Local *LocalRegistry `json:"local,omitempty"`
	// Pull-through caches. Clusters that cache the same registry share one cache, which is kept
	// when they are deleted. Default: none.
	Caches []Cache `json:"caches,omitempty"`
	// Maps a registry name, such as docker.io, to the URLs of its mirrors. Nodes try the mirrors in
	// order before the registry itself. A path in a URL is prepended to image names. Default: none.
	Mirrors map[string][]string `json:"mirrors,omitempty" jsonschema:"example=docker.io"`
	// Registries, such as ghcr.io, for which the nodes and the caches use your credentials from the
	// host. Any pod can then pull images with them. Default: none.
	Credentials []string `json:"credentials,omitempty"`
}

// LocalRegistry configures the registry that runs on the host.
type LocalRegistry struct {
	// Port of the registry on the loopback address of the host and of each node. Default: 5001.
	HostPort int `json:"hostPort,omitempty" jsonschema:"minimum=1,maximum=65535"`
}

// Cache is a pull-through cache for a registry.
type Cache struct {
	// Registry name as it appears in image references, such as docker.io or registry.example:5000.
	// Required.
	Registry string `json:"registry"`
	// URL of the upstream registry. Default: https:// followed by the registry name, or Docker
	// Hub's URL for docker.io.
	URL string `json:"url,omitempty" jsonschema:"example=https://registry.example:5000"`
}

// Proxy is the HTTP proxy that nodes use for outbound requests.
type Proxy struct {
	// Proxy for http URLs, such as http://proxy.example:3128. Default: none.
	HTTP string `json:"http,omitempty" jsonschema:"example=http://proxy.example:3128"`
	// Proxy for https URLs. Default: none.
	HTTPS string `json:"https,omitempty" jsonschema:"example=http://proxy.example:3128"`
	// Hosts, domains (.example.com), IP addresses and subnets that bypass the proxy. The cluster's
	// own names and subnets are always added. Default: none.
	No []string `json:"no,omitempty"`
}
