package runtimes_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/node/runtimeswap"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// These scripts imitate programs that broke when their users left Docker Engine.
const (
	parsesDockerLogs = `while sleep 2; do
		line=$(tail -qn 1 /var/log/containers/talker-*.log | tail -n 1)
		case $line in "" | "{"*) ;; *) echo "[warn]: pattern not matched: \"$line\"" ;; esac
	done`
	needsOpenFiles = `[ "$(ulimit -n)" -ge 4096 ] || { echo "accept: Too many open files"; exit 1; }; sleep 3600`
	needsDockerenv = `[ -e /.dockerenv ] && at=0.0.0.0 || at=127.0.0.1; exec httpd -f -p $at:8080`
	needsItsID     = `grep -qE '/containers/[0-9a-f]{64}/hostname' /proc/self/mountinfo && exec sleep 3600
		for i in $(seq 12); do echo "ERROR cannot find the container ID"; sleep 5; done; exit 1`
	waitsWithPing = `until ping -c 1 127.0.0.1; do sleep 1; done`
)

// configureDocker raises the limit of open files, and allows a registry without TLS.
func (m *made) configureDocker(ctx context.Context, registry string) {
	GinkgoHelper()
	const file = "/etc/docker/daemon.json"
	node := m.Nodes(ctx)[0].Name
	var config map[string]any
	Expect(json.Unmarshal([]byte(m.MustExec(ctx, node, "cat", file)), &config)).To(Succeed())

	config["insecure-registries"] = []string{registry}
	config["default-ulimits"] = map[string]any{"nofile": map[string]any{"Name": "nofile", "Soft": 4096, "Hard": 4096}}
	m.MustExec(ctx, node, "sh", "-ec", `echo "$1" >"$0"; systemctl restart docker`, file, string(encode.JSON(config)))
}

func listening(d *appsv1.Deployment) *appsv1.Deployment {
	d.Spec.Template.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 8080}}
	return d
}

func (m *made) tailer() *appsv1.Deployment {
	d := m.script("tailer", parsesDockerLogs)
	pod := &d.Spec.Template.Spec
	for i, dir := range []string{"/var/log", "/var/lib/docker/containers"} {
		name, source := fmt.Sprint("logs-", i), corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, VolumeSource: source})
		pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: name, MountPath: dir})
	}
	return d
}

func (m *made) pinger() *appsv1.Deployment {
	d := m.script("pinger", "sleep 3600")
	wait := harness.Command(m.busybox, "sh", "-c", waitsWithPing)
	wait.Name = "wait"
	d.Spec.Template.Spec.InitContainers = []corev1.Container{wait}
	return d
}

// addMentions collects what a swap says against each workload.
func addMentions(mentions map[string][]string, result runtimeswap.Swapped) {
	add := func(name, how, text string) {
		mentions[name] = append(mentions[name], fmt.Sprintf("%s, %s: %s", result.To, how, text))
	}
	for _, risk := range result.Risks {
		add(risk.Name, "risk", risk.Reason)
	}
	for _, b := range result.Verdict.Broken {
		add(b.Name, "broken", b.Cause)
	}
	for _, warning := range result.Verdict.Warnings {
		add(warning.Name, "warning", warning.Text)
	}
}

var _ = It("Leaving Docker Engine names the workloads that break, and no others", harness.Long, func(ctx SpecContext) {
	planted := []string{"tailer", "many-files", "loopback", "janitor", "shop", "worker", "pinger", "cache"}
	m := create(ctx, "", "--runtime", "cri-dockerd")
	_, registry := m.plainRegistry(ctx)
	m.configureDocker(ctx, registry)
	m.deployAll(ctx,
		m.tailer(),
		m.script("many-files", needsOpenFiles),
		listening(m.script("loopback", needsDockerenv)),
		m.scriptIn(registry+"/app:1", "shop", "sleep 3600"),
		m.script("worker", needsItsID),
		m.pinger(),
		m.cache(ctx),

		m.script("talker", "while sleep 2; do echo hello; done"),
		listening(m.script("web", "exec httpd -f -p 8080")),
		withScratch(m.script("scratch", "sleep 3600")),
	)
	m.addCronJob(ctx, "* * * * *", mounting(m.script("janitor", "true"), "/var/run/docker.sock", corev1.HostPathSocket))
	m.addCronJob(ctx, "* * * * *", m.script("report", "true"))

	mentions := map[string][]string{}
	var output string
	for _, runtime := range []string{"containerd", "cri-o"} {
		result, stderr := m.swapOnlyNode(ctx, runtime, 3)
		addMentions(mentions, result)
		output += stderr
	}

	named := slices.Sorted(maps.Keys(mentions))
	for _, name := range named {
		GinkgoWriter.Printf("%s:\n  %s\n", name, strings.Join(mentions[name], "\n  "))
		Expect(output).To(ContainSubstring(m.ns + "/" + name))
	}
	Expect(planted).To(ContainElements(named), "no healthy workload may be named")
	Expect(len(named)).To(BeNumerically(">=", len(planted)-1), "named: %s", named)
	Expect(output).To(ContainSubstring("daemon.json (default-ulimits, insecure-registries)"))
}, createLimit)
