package configs

import (
	"embed"
	"io/fs"
	"slices"
)

// Components describes the software that can go into a node image. It is versions.yaml, runtimes.yaml,
// components.yaml and releases.yaml joined into one YAML document, which package nodeimage decodes.
var Components = slices.Concat(versions, runtimes, components, releases)

var (
	//go:embed versions.yaml
	versions []byte
	//go:embed runtimes.yaml
	runtimes []byte
	//go:embed components.yaml
	components []byte
	//go:embed releases.yaml
	releases []byte
)

// Modules holds the go.mod and go.sum files used to compile components from source. They are stored
// as modules/NAME-VERSION/mod and modules/NAME-VERSION/sum, because go:embed skips any directory
// that contains a file named go.mod.
//
//go:embed modules
var Modules embed.FS

// Addons is addons.yaml, decoded by package addonspec.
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

// Schema is the JSON schema of the configuration file, generated from the types in package
// v1alpha1.
//
//go:embed schema.json
var Schema []byte

// Examples holds the example configuration files, examples/NAME.yaml.
//
//go:embed examples
var Examples embed.FS

//go:embed addons expectations/*.yaml keys scenarios/*.yaml timings/*.json
var dirs embed.FS

// AddonManifests returns kluster's own manifest templates for each add-on, NAME/*.yaml.
func AddonManifests() fs.FS { return subdir("addons") }

// Expectations returns the lists of e2e specs that are known to fail on each container runtime. The
// files are named [cri-]RUNTIME-vMAJOR.MINOR.yaml. Package expect reads them.
func Expectations() fs.FS { return subdir("expectations") }

// Keys returns the armored OpenPGP public keys that verify the checksum files of upstream releases.
// Only keys whose fingerprints are listed in components.yaml are trusted.
func Keys() fs.FS { return subdir("keys") }

// Scenarios returns the built-in fault scenarios, NAME.yaml. Package scenario reads them.
func Scenarios() fs.FS { return subdir("scenarios") }

// Timings returns the recorded durations of the Kubernetes e2e specs, VERSION.json. Package timings
// reads them.
func Timings() fs.FS { return subdir("timings") }

func subdir(name string) fs.FS {
	sub, err := fs.Sub(dirs, name)
	if err != nil {
		panic(err) // the name is a constant
	}
	return sub
}
