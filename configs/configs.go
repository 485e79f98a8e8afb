// Package configs holds kluster's data: which components a node image is made
// of, in which versions, the module graph each is built in, and what else is known
// beforehand of add-ons, suites, scenarios and the configuration file.
package configs

import (
	"embed"
	"io/fs"
	"slices"
)

// Components is the catalog that package nodeimage decodes: versions.yaml, components.yaml
// and releases.yaml as one document.
var Components = slices.Concat(versions, components, releases)

var (
	//go:embed versions.yaml
	versions []byte
	//go:embed components.yaml
	components []byte
	//go:embed releases.yaml
	releases []byte
)

// Modules holds modules/NAME-VERSION/mod and .../sum, the go.mod and go.sum of
// each module graph. They lack their usual names because go:embed leaves out
// any folder that holds a go.mod.
//
//go:embed modules
var Modules embed.FS

// Addons is addons.yaml, decoded by package addons.
//
//go:embed addons.yaml
var Addons []byte

// Licenses is licenses.yaml, from which package build writes a node image's third-party notices.
//
//go:embed licenses.yaml
var Licenses []byte

// Suites is suites.yaml, decoded by package plan.
//
//go:embed suites.yaml
var Suites []byte

// Schema is the JSON schema of the configuration file, made from the types in
// package v1alpha1.
//
//go:embed schema.json
var Schema []byte

// Examples holds configuration files to start from, examples/NAME.yaml.
//
//go:embed examples
var Examples embed.FS

//go:embed addons expectations/*.yaml keys scenarios/*.yaml timings/*.json
var folders embed.FS

// AddonManifests holds the manifests that are kluster's own of each add-on,
// NAME/*.yaml, as templates.
func AddonManifests() fs.FS { return folder("addons") }

// Expectations holds which e2e specs are known to fail on which container runtime,
// RUNTIME-vMAJOR.MINOR.yaml and cri-RUNTIME-vMAJOR.MINOR.yaml, in the form that package
// expect reads.
func Expectations() fs.FS { return folder("expectations") }

// Keys holds armored OpenPGP public keys, by which upstreams sign the checksum
// files of their releases. Which of them count is said by their fingerprints
// in components.yaml.
func Keys() fs.FS { return folder("keys") }

// Scenarios holds the scenarios of faults that kluster brings along, NAME.yaml, in the
// form that package scenario reads.
func Scenarios() fs.FS { return folder("scenarios") }

// Timings holds how long Kubernetes' e2e specs took, VERSION.json, in the form
// that package timings reads.
func Timings() fs.FS { return folder("timings") }

func folder(name string) fs.FS {
	sub, err := fs.Sub(folders, name)
	if err != nil {
		panic(err) // the name is a constant
	}
	return sub
}
