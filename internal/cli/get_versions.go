package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const getVersionsLong = `List the Kubernetes versions that are pinned or tested. kluster can also download any other release
since ` + kubeversion.Oldest + `. This command needs no container engine.

  DOWNLOAD   "pinned" if kluster has built-in checksums for the binaries, or "checksum" if they
             are verified against the checksums that upstream publishes
  SOURCE     whether the version can be compiled from the Go module proxy
  TESTED     the tests that were run on that version

With --runtimes, list the versions of the container runtimes and of runc instead. Their DEFAULT is
what a create on this host uses with the default Kubernetes version. That is the download, or the
source build if downloads are off or no upstream server answers.`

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
	var runtimes bool
	cmd := &cobra.Command{
		Use:   "versions",
		Short: "List the known versions of Kubernetes and the runtimes",
		Long:  getVersionsLong,
		Args:  command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			catalog, err := nodeimage.LoadCatalog()
			if err != nil {
				return err
			}
			if runtimes {
				source, err := imageSource(cmd.Context(), a)
				if err != nil {
					return err
				}
				return command.Show(a.Streams.Out, output.Value, runtimeVersionInfos(catalog, source), runtimeVersionTable)
			}
			if err := command.Show(a.Streams.Out, output.Value, versionInfos(catalog), versionTable); err != nil {
				return err
			}
			a.Reporter().Note("any other release from %s on can be downloaded too: kluster create --kubernetes-version VERSION", kubeversion.Oldest)
			a.Reporter().Note("%s", runtimeSummary(catalog.KnownRuntimes()))
			return nil
		},
	}
	cmd.Flags().BoolVar(&runtimes, "runtimes", false, "list the versions of the runtimes")
	command.AddListOutput(cmd, &output)
	return cmd
}

func versionInfos(catalog *nodeimage.Catalog) []versionInfo {
	var infos []versionInfo
	for i, k := range catalog.Kubernetes {
		infos = append(infos, versionInfo{
			Version: k.Version, Default: i == 0,
			Pinned: isPinned(catalog.Release("kubernetes"), k.Version),
			Source: !slices.Contains(k.Without, "kubernetes"), Tested: command.ListOf(k.Tested),
		})
	}
	return infos
}

func versionTable(infos []versionInfo) command.Table {
	t := command.Table{Head: []string{"VERSION", "DEFAULT", "DOWNLOAD", "SOURCE", "TESTED"}}
	for _, v := range infos {
		t.Rows = append(t.Rows, []string{v.Version, yesOrDash(v.Default), verification(v.Pinned), yesOrDash(v.Source), command.OrDash(strings.Join(v.Tested, ","))})
	}
	return t
}

func verification(pinned bool) string {
	if pinned {
		return "pinned"
	}
	return "checksum"
}
