// Package v1alpha1 defines the types of the kluster configuration file, apiVersion
// kluster.dev/v1alpha1. The JSON schema in configs/schema.json is generated from these types and
// their comments.
package v1alpha1

//go:generate go test -run TestFilesAreCurrent . -update

// APIVersion and Kind identify a configuration file of this version.
const (
	APIVersion = "kluster.dev/v1alpha1"
	Kind       = "Cluster"
)
