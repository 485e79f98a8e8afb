package runtimeswap

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// This file ties what containerd 2 has removed to the workloads that use it.

const (
	oldCRIDeprecation = "io.containerd.deprecation/cri-api-v1alpha2"
	schema1Label      = "io.containerd.image/converted-docker-schema1"
	containerdSocket  = "/run/containerd/containerd.sock"

	// oldCRIRefusal is in containerd 2's answer to such a call.
	oldCRIRefusal = "unknown service runtime.v1alpha2"
)

var removedShims = []string{"io.containerd.runtime.v1.linux", "io.containerd.runc.v1"}

// removals holds what the nodes use of the features that containerd 2 lacks. A drain may move a pod to any
// node, so it covers all of them.
type removals struct {
	// usesOldCRI is true if a client has called CRI v1alpha2. containerd does not record which one.
	usesOldCRI    bool
	schema1Images []string
	// oldShims maps the names of RuntimeClasses to their shims.
	oldShims map[string]string
}

// entersContainerd2 reports whether a swap goes from containerd 1 to a later version, such as the default.
func (s *swap) entersContainerd2() bool {
	isVersion1 := func(c cri.Choice) bool { return semver.Major(c.Versions[cri.Containerd]) == "v1" }
	keepsContainerd := s.from.Name == cri.Containerd && !s.changesRuntime()
	return keepsContainerd && isVersion1(s.from) && !isVersion1(s.to)
}

// readRemovals needs the deprecations of the swaps.
func readRemovals(ctx context.Context, swaps []*swap) (removals, error) {
	swaps = xslices.Filter(swaps, (*swap).entersContainerd2)
	isOldCRI := func(d Deprecation) bool { return d.ID == oldCRIDeprecation }
	images := xslices.ParallelMap(swaps, func(s *swap) []string { return s.readSchema1Images(ctx) })
	found := removals{
		usesOldCRI:    slices.ContainsFunc(swaps, func(s *swap) bool { return slices.ContainsFunc(s.deprecations, isOldCRI) }),
		schema1Images: slices.Concat(images...),
		oldShims:      map[string]string{},
	}
	if len(swaps) == 0 {
		return found, nil
	}

	classes, err := apicall.Fetch(ctx, "listing RuntimeClasses", func(ctx context.Context) (*nodev1.RuntimeClassList, error) {
		return swaps[0].cluster.Client.NodeV1().RuntimeClasses().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return found, err
	}
	for _, shims := range xslices.ParallelMap(swaps, func(s *swap) map[string]string { return s.readShims(ctx) }) {
		for _, class := range classes.Items {
			if slices.Contains(removedShims, shims[class.Handler]) {
				found.oldShims[class.Name] = shims[class.Handler]
			}
		}
	}
	return found, nil
}

// readSchema1Images reads the label, which outlasts containerd's record of the pull.
func (s *swap) readSchema1Images(ctx context.Context) []string {
	filter := fmt.Sprintf("labels.%q", schema1Label)
	out, err := s.node.Output(ctx, "ctr", "--namespace", "k8s.io", "images", "list", "--quiet", filter)
	s.warnOfUnread(ctx, "images", err)
	return strings.Fields(out)
}

// readShims returns the shim of each runtime handler.
func (s *swap) readShims(ctx context.Context) map[string]string {
	var info struct {
		Config struct {
			Containerd struct {
				Runtimes map[string]struct{ RuntimeType string }
			}
		}
	}
	out, err := s.node.Output(ctx, s.from.Crictl("info")...)
	if err == nil {
		err = json.Unmarshal([]byte(out), &info)
	}
	s.warnOfUnread(ctx, "runtime handlers", err)

	shims := map[string]string{}
	for handler, runtime := range info.Config.Containerd.Runtimes {
		shims[handler] = runtime.RuntimeType
	}
	return shims
}

// warnOfUnread only warns, because a broken node can still be swapped.
func (s *swap) warnOfUnread(ctx context.Context, what string, err error) {
	if err != nil && ctx.Err() == nil {
		s.cluster.Reporter.Note("warning: cannot check the %s of %s for containerd 2: %v", what, s.node.Name, err)
	}
}

func schema1Risks(m move) []string {
	var reasons []string
	for _, image := range xslices.Distinct(imagesOf(m.pod)) {
		if slices.Contains(m.removed.schema1Images, image) {
			reasons = append(reasons, fmt.Sprintf("uses the schema 1 image %s, which containerd 2 cannot pull", image))
		}
	}
	return reasons
}

func oldCRIRisks(m move) []string {
	reachesSocket := func(hostPath string) bool { return workload.Reaches(hostPath, containerdSocket) }
	if !m.removed.usesOldCRI || !slices.ContainsFunc(workload.HostPaths(m.pod), reachesSocket) {
		return nil
	}
	return []string{"mounts containerd's socket, on which a client has called CRI v1alpha2; containerd 2 has removed that API"}
}

func oldShimRisks(m move) []string {
	class := m.pod.Spec.RuntimeClassName
	if class == nil || m.removed.oldShims[*class] == "" {
		return nil
	}
	return []string{fmt.Sprintf("uses the RuntimeClass %q, whose shim %s is not part of containerd 2", *class, m.removed.oldShims[*class])}
}

// findOldCRIClients looks for the refusal in the logs of the suspects. An agent that polls may stay ready, and
// log it too rarely for a warning.
func findOldCRIClients(ctx context.Context, swaps []*swap, verdict *workload.Verdict, quote func(string) string) error {
	isOldCRI := func(r Risk) bool { return r.kind == riskOfOldCRI }
	suspects := xslices.Distinct(xslices.FlatMap(swaps, func(s *swap) []Risk { return xslices.Filter(s.risks, isOldCRI) }))
	if len(suspects) == 0 {
		return nil
	}

	client := swaps[0].cluster.Client
	now, err := workload.Read(ctx, client)
	if err != nil {
		return err
	}
	for _, suspect := range suspects {
		if isBroken(verdict, suspect.Ref) {
			continue
		}

		pods := now.Pods(suspect.Ref)
		line := findInLogs(ctx, client, pods, oldCRIRefusal)
		if line == "" {
			markNotChecked(verdict, workload.Warning{Ref: suspect.Ref, Text: "whether it calls CRI v1alpha2: its log does not say"})
			continue
		}
		markBroken(verdict, workload.Broken{
			Ref: suspect.Ref, ReadyPods: len(xslices.Filter(pods, readiness.PodReady)), WantedPods: len(pods),
			Cause: "its calls of CRI v1alpha2 fail", Line: encode.Clip(encode.OneLine(quote(line)), 400),
		})
	}
	return nil
}

// findInLogs returns the first line that has a text, or "". It skips the logs that it cannot read.
func findInLogs(ctx context.Context, client kubernetes.Interface, pods []*corev1.Pod, text string) string {
	for _, pod := range pods {
		for _, c := range containersOf(pod) {
			options := &corev1.PodLogOptions{Container: c.Name, LimitBytes: new(int64(4 << 20))}
			log, _ := client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(ctx)
			for line := range strings.Lines(string(log)) {
				if strings.Contains(line, text) {
					return line
				}
			}
		}
	}
	return ""
}
