package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const getVersionsLong = `Lists the Kubernetes versions in kluster's table. Any other release from ` + kubeversion.Oldest + `
on works too, by download. The command needs no container engine and no network.

DOWNLOAD is "pinned" if kluster contains the checksums of the binaries, and
"checksum" if they are verified by the checksum that upstream publishes.
SOURCE says whether the version can be compiled from the Go module proxy.
TESTED lists what has been run on clusters of that version.`

// versionInfo is one item of "get versions -o json".
type versionInfo struct {
	Version string   `json:"version"`
	Default bool     `json:"default"`
	Pinned  bool     `json:"pinned"`
	Source  bool     `json:"source"`
	Tested  []string `json:"tested"`
}

func newGetVersionsCmd(a *app) *cobra.Command {
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "versions",
		Short: "List the pinned and tested Kubernetes versions",
		Long:  getVersionsLong,
		Args:  command.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			catalog, err := nodeimage.LoadCatalog()
			if err != nil {
				return err
			}
			if err := command.Show(a.Streams.Out, output.Value, versionInfos(catalog), versionTable); err != nil {
				return err
			}
			a.Reporter().Note("any other release from %s on works by download: kluster create --kubernetes-version VERSION", kubeversion.Oldest)
			return nil
		},
	}
	command.AddOutput(cmd, &output)
	return cmd
}

func versionInfos(catalog *nodeimage.Catalog) []versionInfo {
	pins := slices.Collect(maps.Keys(catalog.Release("kubernetes").SHA256))
	var infos []versionInfo
	for i, k := range catalog.Kubernetes {
		infos = append(infos, versionInfo{
			Version: k.Version, Default: i == 0,
			Pinned: slices.ContainsFunc(pins, func(key string) bool { return strings.HasPrefix(key, k.Version+"/") }),
			Source: !slices.Contains(k.Without, "kubernetes"), Tested: command.ListOf(k.Tested),
		})
	}
	return infos
}

func versionTable(infos []versionInfo) command.Table {
	t := command.Table{Head: []string{"VERSION", "DEFAULT", "DOWNLOAD", "SOURCE", "TESTED"}}
	for _, v := range infos {
		download := "checksum"
		if v.Pinned {
			download = "pinned"
		}
		t.Rows = append(t.Rows, []string{v.Version, yesOrDash(v.Default), download, yesOrDash(v.Source), command.OrDash(strings.Join(v.Tested, ","))})
	}
	return t
}
