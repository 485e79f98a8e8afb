// Package configs embeds kluster's data files. They define the node image components (including
// their versions and Go dependencies), add-ons, test suites and fault scenarios. The package also
// holds the configuration file's schema and examples.
//
// This package is not an API: it changes without notice.
//
// # Add an add-on
//
//  1. In configs/components.yaml, add a module graph, a component for each binary, and the images. Set
//     "onDemand: true" to keep the images out of node images. An image that cannot be built needs only
//     "pullOnly: true" besides.
//  2. Run "go run ./node-image/modgen" to pin the graph, and pin the upstream image in configs/releases.yaml.
//  3. Put your own manifest templates in a directory of configs/addons with the name of the add-on.
//  4. Add an entry to configs/addons.yaml, whose header describes the fields. Never copy upstream's
//     manifests, and give patches "test" operations for values that you rely on.
//  5. For a pod network, add its name to the struct tags of networking.cni in configs/v1alpha1.
//
// kluster applies objects in three stages: CRDs and namespaces, built-in resources, then custom resources.
// After each stage, it waits for CRDs, APIServices, Deployments, StatefulSets and DaemonSets to be ready.
// Templates can use these values:
//
//   - {{image "NAME"}}: The full reference of an entry in "images". NAME is the last element of its
//     repository.
//   - {{.Cluster}}, {{.Kubernetes}}: The cluster name and Kubernetes version.
//   - {{.Subnets}}, {{.PodSubnets}}, {{.ServiceSubnets}}: The node, pod and Service subnets, one per IP
//     family.
//
// # Add a Kubernetes version
//
//  1. Run "go run ./node-image/modgen -propose v1.37.3" and add the printed row to configs/versions.yaml.
//  2. Run "go run ./node-image/modgen" to pin all modules in configs/modules. The "go" on your "PATH" must be
//     new enough for the version. For a new minor version of Go, add a release to "toolchains" in
//     node-image/build/source_toolchain.go.
//  3. Add the version's digests to configs/releases.yaml.
//  4. Run "go run ./hack/kubetables" to record the version's configuration keys, feature gates and flags.
//
// If the version's Go module lacks the OpenAPI schema, as v1.23's does, set "schema" in the row. The build
// then generates the schema with Kubernetes' generator.
//
// Version-specific settings are in internal/spec/kubeadm/version.go.
//
// # Add an OCI runtime
//
//  1. Add an entry to internal/spec/cri/oci.go. Set "Sandbox" if pods get their own kernel.
//  2. Add its binaries to configs/components.yaml, in a layer named after the runtime, with "onDemand: true".
//  3. Add its name to the "ociRuntime" fields in configs/v1alpha1.
package configs
