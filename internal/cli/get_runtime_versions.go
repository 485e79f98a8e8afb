package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// runtimeVersionInfo is one item of "get versions --runtimes -o json".
type runtimeVersionInfo struct {
	// Name is the value for --runtime or --oci-runtime.
	Name    string `json:"name"`
	Product string `json:"product"`
	Version string `json:"version"`
	Default bool   `json:"default"`
	Pinned  bool   `json:"pinned"`
	Source  bool   `json:"source"`
}

func runtimeVersionInfos(catalog *nodeimage.Catalog) []runtimeVersionInfo {
	var infos []runtimeVersionInfo
	known := catalog.KnownRuntimes()
	for _, product := range cri.Products() {
		for i, version := range known[product] {
			infos = append(infos, runtimeVersionInfo{
				Name: cri.Text(cri.OwnerOf(product), cri.Versions{product: version}), Product: product, Version: version,
				Default: i == 0, Pinned: isPinned(catalog.Release(product), version),
				Source: slices.Contains(catalog.CompilableVersions(product), version),
			})
		}
	}
	return infos
}

func isPinned(release *nodeimage.Release, version string) bool {
	keys := slices.Collect(maps.Keys(release.SHA256))
	return slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, version+"/") })
}

func runtimeVersionTable(infos []runtimeVersionInfo) command.Table {
	t := command.Table{Head: []string{"RUNTIME", "DEFAULT", "DOWNLOAD", "SOURCE"}}
	for _, v := range infos {
		t.Rows = append(t.Rows, []string{v.Name, yesOrDash(v.Default), verification(v.Pinned), yesOrDash(v.Source)})
	}
	return t
}

// runtimeSummary lists the known minor versions of each product, one product per line.
func runtimeSummary(known cri.KnownVersions) string {
	lines := []string{"runtime versions (for details, add --runtimes):"}
	for _, product := range cri.Products() {
		lines = append(lines, "  "+product+": "+strings.Join(known.Minors(product), ", "))
	}
	return strings.Join(lines, "\n")
}
