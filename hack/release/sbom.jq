# sbom.jq converts "go version -m -json" for the CLI and its embedded binaries to a CycloneDX
# document.
include "modules";
def purl: "pkg:golang/\(.Path)@\(.Version)";
def component(type): {type: type, "bom-ref": purl, name: .Path, version: .Version, purl: purl};

(.[0].Main | .Version = $version | component("application")) as $main
| modules + (map({Path: "stdlib", Version: .GoVersion[2:]}) | unique)
| map(component("library")) as $parts
| {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: {timestamp: ($time | todate), component: $main},
    components: $parts,
    dependencies: [{ref: $main["bom-ref"], dependsOn: [$parts[]["bom-ref"]]}]
  }
