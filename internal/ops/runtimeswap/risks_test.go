package runtimeswap

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

var namespace = &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}

func specOf(t *testing.T, text string) corev1.PodSpec {
	t.Helper()
	var spec corev1.PodSpec
	if err := yaml.UnmarshalStrict([]byte(text), &spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

func choiceOf(t *testing.T, runtime, oci string) cri.Choice {
	t.Helper()
	parsed, err := cri.Parse(runtime, oci)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func TestRiskRules(t *testing.T) {
	const docker, containerd, crio = "cri-dockerd", "containerd", "cri-o"
	hostPath := func(at string) string { return "volumes: [{name: v, hostPath: {path: " + at + "}}]\n" }
	container := func(fields string) string { return "containers: [{" + fields + "}]\n" }
	const readOnly = "image: db, securityContext: {readOnlyRootFilesystem: true}"
	const port80 = "ports: [{containerPort: 80}]"
	images := map[string]agentapi.Image{
		"docker.io/library/db:latest":   {Volumes: []string{"/var/lib/db/"}, IsRoot: true},
		"docker.io/library/user:latest": {},
	}

	tests := []struct{ name, from, to, spec, want string }{
		{"the old socket", containerd, crio, hostPath("/var/run/containerd/containerd.sock"), "belongs to containerd"},
		{"an old directory", containerd, crio, hostPath("/var/lib/containerd/"), "belongs to containerd"},
		{"a socket of both runtimes", containerd, crio, hostPath("/var/run/nri"), ""},
		{"another directory", containerd, crio, hostPath("/var/lib/containerd-backup"), ""},
		{"a socket in a subPath", docker, crio, hostPath("/run") + container("volumeMounts: [{name: v, subPath: docker.sock}]"), "mounts /run/docker.sock"},
		{"a named socket in a directory", docker, crio, hostPath("/") + container("env: [{value: 'unix:///host/docker.sock'}]"), "/run/docker.sock disappears"},
		{"a socket that a ConfigMap may name", docker, crio, hostPath("/var/run"), "/run/docker.sock disappears"},
		{"the root directory", docker, crio, hostPath("/") + container("args: [--verbose]"), ""},

		{"logs, leaving Docker", docker, containerd, hostPath("/var/log/"), "from Docker's JSON format to the CRI format"},
		{"logs, going to Docker", crio, docker, hostPath("/var/log/pods"), "from the CRI format to Docker's JSON format"},
		{"Docker's logs, going back", crio, docker, hostPath("/var/lib/docker/containers"), ""},
		{"logs in the same format", containerd, crio, hostPath("/var/log"), ""},
		{"other logs", docker, containerd, hostPath("/var/log/journal"), ""},

		{"a VOLUME on a read-only root", containerd, crio, container(readOnly), "no volume at /var/lib/db/"},
		{"a VOLUME of an init container", docker, crio, "initContainers: [{" + readOnly + "}]", "no volume at /var/lib/db/"},
		{"a VOLUME that a mount covers", containerd, crio, container(readOnly + ", volumeMounts: [{mountPath: /var/lib}]"), ""},
		{"a VOLUME on a writable root", containerd, crio, container("image: db"), ""},
		{"a VOLUME that stays", docker, containerd, container(readOnly), ""},

		{"a low port and the pod's user", containerd, crio, "securityContext: {runAsUser: 1}\n" + container(port80), "port 80"},
		{"a low port and the image's user", containerd, crio, container("image: user, " + port80), "port 80"},
		{"a low port without capabilities", containerd, crio, container("securityContext: {capabilities: {drop: [ALL]}}, " + port80), "port 80"},
		{"a low port and root", containerd, crio, container("image: db, " + port80), ""},
		{"a low port and an unknown image", containerd, crio, container("image: other, " + port80), ""},
		{"a low port and its sysctl", containerd, crio, "securityContext: {sysctls: [{name: " + lowPortSysctl + "}]}\n" + container("image: user, "+port80), ""},
		{"a high port", containerd, crio, container("image: user, ports: [{containerPort: 1024}]"), ""},

		{"a supported RuntimeClass", containerd, crio, "runtimeClassName: crun", ""},
		{"a sandbox", containerd, crio, "runtimeClassName: gvisor", `RuntimeClass "gvisor"`},
		{"no RuntimeClasses", containerd, docker, "runtimeClassName: crun", `RuntimeClass "crun"`},
		{"an image volume", containerd, docker, "volumes: [{name: v, image: {}}]", `image volume "v"`},
		{"a user namespace", containerd, docker, "hostUsers: false", "user namespace"},
		{"an emptyDir", containerd, crio, "volumes: [{name: v, emptyDir: {}}]", ""},
		{"a digest", containerd, crio, container("image: 'app@sha256:1'"), "by digest"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			pod := clustertest.Pod("web", "c-2", "ReplicaSet")
			pod.Spec = specOf(t, tt.spec)
			m := move{pod: pod, from: choiceOf(t, tt.from, ""), to: choiceOf(t, tt.to, ""), images: images}

			got := strings.Join(xslices.Map(m.risks(workload.Ref{}), func(r Risk) string { return r.Reason }), "; ")

			if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("got the risks %q, want %q", got, tt.want)
			}
		})
	}
}

const socketSpec = "volumes: [{hostPath: {path: /run/containerd/containerd.sock}}]\n"

func TestDryRunReadsPodsAndTemplates(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "x", Name: "app"}
	template := corev1.PodTemplateSpec{Spec: specOf(t, socketSpec)}
	pinned := corev1.PodTemplateSpec{Spec: specOf(t, socketSpec+"nodeSelector: {disk: ssd}")}
	deployment := func(meta metav1.ObjectMeta, template corev1.PodTemplateSpec) *appsv1.Deployment {
		return &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: new(int32(0)), Template: template}}
	}
	managedBy := func(manager string) metav1.ObjectMeta {
		entry := metav1.ManagedFieldsEntry{Manager: manager, Operation: metav1.ManagedFieldsOperationApply}
		return metav1.ObjectMeta{Namespace: "kube-system", Name: "app", ManagedFields: []metav1.ManagedFieldsEntry{entry}}
	}
	kubeSystem := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system"}}
	deleted := meta
	deleted.DeletionTimestamp = new(metav1.Now())
	owned := meta
	owned.OwnerReferences = []metav1.OwnerReference{{Kind: "Deployment", Name: "app", Controller: new(true)}}
	pod := clustertest.Pod("app", "c-2", "StatefulSet")
	pod.Spec.Volumes = template.Spec.Volumes
	job := batchv1.JobSpec{Template: template}
	statefulSet := &appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Template: template}}

	tests := []struct {
		name    string
		objects []runtime.Object
		want    []string
	}{
		{"a pod", []runtime.Object{pod}, []string{"c-2: StatefulSet x/app"}},
		{"a template that is newer than its pod", []runtime.Object{clustertest.Pod("app", "c-1", "StatefulSet"), statefulSet}, []string{"c-1: StatefulSet x/app"}},
		{"no replicas", []runtime.Object{deployment(meta, template)}, []string{"c-1: Deployment x/app", "c-2: Deployment x/app"}},
		{"a Job", []runtime.Object{&batchv1.Job{ObjectMeta: meta, Spec: job}}, []string{"c-1: Job x/app", "c-2: Job x/app"}},
		{"a CronJob", []runtime.Object{
			&batchv1.CronJob{ObjectMeta: meta, Spec: batchv1.CronJobSpec{JobTemplate: batchv1.JobTemplateSpec{Spec: job}}},
		}, []string{"c-1: CronJob x/app", "c-2: CronJob x/app"}},
		{"the user's agent", []runtime.Object{
			deployment(managedBy("argocd-controller"), template),
		}, []string{"c-1: Deployment kube-system/app", "c-2: Deployment kube-system/app"}},
		{"an add-on", []runtime.Object{deployment(managedBy("kluster"), template)}, nil},
		{"a workload that is being deleted", []runtime.Object{deployment(deleted, template)}, nil},
		{"an old revision", []runtime.Object{&appsv1.ReplicaSet{ObjectMeta: owned, Spec: appsv1.ReplicaSetSpec{Template: template}}}, nil},
		{"a template for other nodes", []runtime.Object{deployment(meta, pinned)}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newSwapping(t, clustertest.ThreeControlPlanes, append(tt.objects, namespace, kubeSystem)...)
			before := s.state(t)

			planned, err := s.swap(t.Context(), Options{Runtime: "cri-o", Nodes: []string{"c-1", "c-2"}, DryRun: true})
			if err != nil {
				t.Fatal(err)
			}

			got := xslices.FlatMap(planned, func(result Swapped) []string {
				return xslices.Map(result.Risks, func(r Risk) string { return result.Node + ": " + r.String() })
			})
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("risks (-want +got):\n%s", diff)
			}
			if after := s.state(t); after != before || len(s.Commands) > 0 || len(s.Evicted) > 0 {
				t.Errorf("got the commands %q, evictions %q and nodes\n%s\nwant no change", s.Commands, s.Evicted, after)
			}
		})
	}
}

func TestCandidatesAvoidLastingTaints(t *testing.T) {
	tainted := func(name, key string) corev1.Node {
		taints := []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}}
		return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Taints: taints}}
	}
	nodes := []corev1.Node{tainted("cordoned", corev1.TaintNodeUnschedulable), tainted("gpu", "gpu"), tainted("db", "db")}
	pod := &corev1.Pod{Spec: specOf(t, "tolerations: [{key: db, operator: Exists}]")}

	if diff := cmp.Diff([]string{"cordoned", "db"}, candidatesFor(pod, nodes)); diff != "" {
		t.Errorf("nodes (-want +got):\n%s", diff)
	}
}

func TestRefusedDryRunStillHasItsWarnings(t *testing.T) {
	pod := clustertest.Pod("web", "c-1", "ReplicaSet")
	pod.Spec.Volumes = specOf(t, socketSpec).Volumes
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: "strict", Namespace: "x"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}},
		Status:     policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, DesiredHealthy: 1, CurrentHealthy: 1},
	}
	s := newSwapping(t, clustertest.ThreeControlPlanes, pod, budget, namespace)
	s.Budgets["web"] = true

	planned, err := s.swap(t.Context(), Options{Runtime: "cri-o", DryRun: true})

	if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "PodDisruptionBudget x/strict") {
		t.Errorf("got %v, want a refusal because of the budget", err)
	}
	got := strings.Join(Warnings(planned), "\n")
	for _, want := range []string{"x/web mounts", "NET_RAW", "ports below 1024"} {
		if !strings.Contains(got, want) {
			t.Errorf("got the warnings\n%s\nwant %q", got, want)
		}
	}
}
