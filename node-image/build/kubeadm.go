package build

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// applyKubeadmImages asks kubeadm which etcd, CoreDNS and pause images to preload. This is needed
// only for Kubernetes versions that are missing from kluster's version table.
func (b *builder) applyKubeadmImages(ctx context.Context) error {
	kubeadm := b.r.Program("kubeadm")
	if !b.r.AskKubeadm || kubeadm.Kind != nodeimage.KindRelease {
		return nil
	}
	only := *b.job
	only.r = &nodeimage.Recipe{
		Arch: b.r.Arch, Env: b.r.Env, Base: b.r.Base, Programs: []nodeimage.Program{*kubeadm},
		Roots: slices.DeleteFunc(slices.Clone(b.r.Roots), func(r nodeimage.Root) bool { return r.Name != nodeRoot }),
	}
	partial := &builder{
		job:         &only,
		fetcher:     &fetcher{job: &only, transfers: b.fetcher.transfers},
		source:      &sourceBuilder{job: &only, installedGo: b.source.installedGo},
		noToolchain: b.noToolchain,
	}
	p, err := partial.parts(ctx)
	if err != nil {
		return err
	}
	const file = "images"
	dir, err := b.step(ctx, "kubeadm-images", kubeadm, func(dir string) error {
		var list bytes.Buffer
		err := b.runOn(ctx, []*fileLayer{p.roots[nodeRoot].layer}, SandboxRun{
			Name: "kubeadm", Args: []string{inputDir + "/kubeadm", "config", "images", "list", "--kubernetes-version", b.r.Kubernetes},
			Inputs: inputFiles(map[string]string{"kubeadm": filepath.Join(p.outputs[binaryKey(kubeadm)], kubeadm.Name)}), Stdout: &list,
		})
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, file), list.Bytes(), 0o644)
	})
	if err != nil {
		return err
	}
	list, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		return err
	}
	b.r = b.r.WithImages(strings.Fields(string(list)))
	return nil
}
