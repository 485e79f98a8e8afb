package runtimeswap

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/workload"
)

// Risk is something that a workload is known to lose in a swap.
type Risk struct {
	workload.Ref
	// Reason completes a sentence that starts with the workload, such as "mounts /run/docker.sock ...".
	Reason string `json:"reason"`
}

// riskRules return the reasons why a pod may not survive a swap.
var riskRules = []func(*swap, *corev1.Pod) []string{volumeRisks, featureRisks, digestRisks}

func dryRun(ctx context.Context, swaps []*swap) ([]Swapped, error) {
	first := swaps[0]
	ctx, cancel := context.WithTimeoutCause(ctx, first.opt.Timeout, cluster.ChangeTimeoutError(first.opt.Timeout))
	defer cancel()
	now, err := workload.Read(ctx, first.node.Client)
	if err != nil {
		return nil, err
	}
	findRisks(now, swaps)
	return xslices.Map(swaps, (*swap).result), nil
}

// findRisks sets the risks of each swap.
func findRisks(now *workload.State, swaps []*swap) {
	for _, ref := range now.Workloads() {
		if now.IsSystem(ref) {
			continue
		}
		for _, pod := range now.Pods(ref) {
			if s, found := swapOf(pod, swaps); found {
				s.addRisks(ref, pod)
			}
		}
	}
}

// swapOf returns the swap that changes a pod's node.
func swapOf(pod *corev1.Pod, swaps []*swap) (*swap, bool) {
	return xslices.Find(swaps, func(s *swap) bool { return s.isDue() && s.node.Machine.Name == pod.Spec.NodeName })
}

func (s *swap) addRisks(ref workload.Ref, pod *corev1.Pod) {
	for _, rule := range riskRules {
		for _, reason := range rule(s, pod) {
			s.risks = append(s.risks, Risk{ref, reason})
		}
	}
	s.risks = xslices.Distinct(s.risks)
}

func volumeRisks(s *swap, pod *corev1.Pod) []string {
	from, to := s.from.runtime, s.to.runtime
	var reasons []string
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.HostPath != nil && belongsTo(v.HostPath.Path, from) && !belongsTo(v.HostPath.Path, to):
			reasons = append(reasons, fmt.Sprintf("mounts %s, which belongs to %s", v.HostPath.Path, from.Name))
		case v.Image != nil && !to.ImageVolumes:
			reasons = append(reasons, fmt.Sprintf("has the image volume %q, which %s does not support", v.Name, to.Name))
		case v.EmptyDir != nil && drain.Evicts(pod):
			reasons = append(reasons, fmt.Sprintf("loses the data in its emptyDir volume %q, as in any drain", v.Name))
		}
	}
	return reasons
}

func belongsTo(hostPath string, runtime cri.Runtime) bool {
	hostPath = path.Clean(hostPath)
	if innode.Within(hostPath, "/var/run") { // a symlink to /run
		hostPath = strings.TrimPrefix(hostPath, "/var")
	}
	own := slices.Concat(runtime.Sockets, runtime.Dirs)
	return slices.ContainsFunc(own, func(dir string) bool { return innode.Within(hostPath, dir) })
}

func featureRisks(s *swap, pod *corev1.Pod) []string {
	to := s.to.runtime
	var reasons []string
	if class := pod.Spec.RuntimeClassName; class != nil && s.changesRuntime() && !offersClass(to, *class) {
		reasons = append(reasons, fmt.Sprintf("uses the RuntimeClass %q, which %s does not support", *class, to.Name))
	}
	if hostUsers := pod.Spec.HostUsers; hostUsers != nil && !*hostUsers && !to.UserNamespaces {
		reasons = append(reasons, fmt.Sprintf("uses a user namespace, which %s does not support", to.Name))
	}
	if metav1.GetControllerOf(pod) == nil && drain.Evicts(pod) {
		reasons = append(reasons, "has no controller, so the swap deletes it and requires --force")
	}
	return reasons
}

func offersClass(runtime cri.Runtime, class string) bool {
	oci, _ := xslices.Find(cri.AllOCI(), func(o cri.OCI) bool { return o.Class() == class })
	return runtime.Selects(oci)
}

func digestRisks(s *swap, pod *corev1.Pod) []string {
	if !s.changesRuntime() || s.to.runtime.TakesDigestNames {
		return nil
	}
	var reasons []string
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if strings.Contains(c.Image, "@") {
			reasons = append(reasons, fmt.Sprintf("names %s by digest, so %s must pull it", c.Image, s.to.runtime.Name))
		}
	}
	return reasons
}

func risksOf(ref workload.Ref, swaps []*swap) []string {
	var reasons []string
	for _, s := range swaps {
		for _, risk := range s.risks {
			if risk.Ref == ref {
				reasons = append(reasons, "it "+risk.Reason)
			}
		}
	}
	return xslices.Distinct(reasons)
}

// Warnings returns a line for each risk in the results, and one for the new runtime's limitations.
func Warnings(results []Swapped) []string {
	var risks, limits []string
	for _, result := range results {
		for _, risk := range result.Risks {
			risks = append(risks, fmt.Sprintf("warning: %s %s", risk.Ref, risk.Reason))
		}
		if len(result.Limits) > 0 {
			limits = append(limits, "limitations of the new runtime: "+strings.Join(result.Limits, "; "))
		}
	}
	return xslices.Distinct(append(risks, limits...))
}
