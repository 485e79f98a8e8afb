package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// runtimeVersionInfo is one item of "get versions --runtimes -o json".
type runtimeVersionInfo struct {
	// Name is the value for --runtime or --oci-runtime.
	Name    string `json:"name"`
	Product string `json:"product"`
	Version string `json:"version"`
	// Default is true for the version that a create on this host uses with the default Kubernetes version.
	Default bool `json:"default"`
	Pinned  bool `json:"pinned"`
	Source  bool `json:"source"`
	// Corrected is true if a source build differs from upstream's release, and has "+kluster" in its version.
	Corrected bool `json:"corrected,omitempty"`
}

// probeTimeout is how long one of the upstream servers may take to answer.
const probeTimeout = 3 * time.Second

// imageSource returns where a create on this host takes its binaries from.
func imageSource(ctx context.Context, a *app) (string, error) {
	downloads, err := download.FromEnv(a.Deps.LookupEnv)
	if err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if downloads.Disabled() != "" || a.Deps.IsCutOff != nil && a.Deps.IsCutOff(downloads, ctx) {
		return nodeimage.SourceModules, nil
	}
	return nodeimage.SourceRelease, nil
}

func runtimeVersionInfos(catalog *nodeimage.Catalog, source string) []runtimeVersionInfo {
	var infos []runtimeVersionInfo
	known := catalog.KnownRuntimes()
	for _, product := range cri.Products() {
		for _, version := range known[product] {
			infos = append(infos, runtimeVersionInfo{
				Name: cri.Text(cri.OwnerOf(product), cri.Versions{product: version}), Product: product, Version: version,
				Default: version == catalog.DefaultVersion(product, source), Pinned: isPinned(catalog.Release(product), version),
				Source:    slices.Contains(catalog.CompilableVersions(product), version),
				Corrected: catalog.IsCorrected(product, version),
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
		source := yesOrDash(v.Source)
		if v.Corrected {
			source += " (" + nodespec.Modified + ")"
		}
		t.Rows = append(t.Rows, []string{v.Name, yesOrDash(v.Default), verification(v.Pinned), source})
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
