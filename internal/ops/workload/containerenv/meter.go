// Package containerenv measures and compares what a container runtime gives a container: its
// capabilities, seccomp mode, resource limits, sysctls, mounts and marker files. It asks the kernel, so
// that the result does not depend on what a runtime reports.
package containerenv

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

const measureTimeout = 30 * time.Second

// sysctlPaths are the namespaced sysctls.
var sysctlPaths = []string{
	"/proc/sys/net", "/proc/sys/fs/mqueue", "/proc/sys/kernel/sem",
	"/proc/sys/kernel/shmall", "/proc/sys/kernel/shmmax", "/proc/sys/kernel/shm_rmid_forced",
	"/proc/sys/kernel/msgmax", "/proc/sys/kernel/msgmnb",
}

// Meter measures containers on one node.
type Meter struct {
	Node       cluster.Node
	Client     kubernetes.Interface
	PauseImage string
}

// Measure returns the settings of a container. If it has exited, Measure runs a stand-in for it.
func (m Meter) Measure(ctx context.Context, pod *corev1.Pod, c corev1.ContainerStatus) (*Settings, error) {
	settings, err := m.measure(ctx, pod, c)
	if err != nil {
		return nil, err
	}
	settings.addReported(c)
	return settings, nil
}

func (m Meter) measure(ctx context.Context, pod *corev1.Pod, c corev1.ContainerStatus) (*Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	spec, _ := xslices.Find(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(other corev1.Container) bool {
		return other.Name == c.Name
	})
	if c.State.Running != nil {
		if settings, err := m.measureRunning(ctx, c.ContainerID, spec); err == nil {
			return settings, nil
		}
	}

	// The kubelet may remove the container while the stand-in starts.
	inspected, inspectErr := m.inspect(ctx, c.ContainerID)
	settings, err := m.measureStandIn(ctx, pod, spec)
	if err != nil {
		return nil, err
	}
	settings.declared, settings.isPartial = inspected.declaredVolumes(), inspectErr != nil
	return settings, nil
}

// inspection is the output of "crictl inspect".
type inspection struct {
	// Status.Mounts has the volumes of the image with Docker Engine, and Info.RuntimeSpec with the others.
	Status struct {
		Mounts []struct{ HostPath, ContainerPath string }
	}
	Info struct {
		PID         int
		RuntimeSpec struct {
			Mounts []struct{ Source, Destination string }
		}
	}
}

func (i inspection) declaredVolumes() sets.Set[string] {
	declared := sets.New[string]()
	for _, mount := range i.Status.Mounts {
		if declaredVolume.MatchString(mount.HostPath) {
			declared.Insert(path.Clean(mount.ContainerPath))
		}
	}
	for _, mount := range i.Info.RuntimeSpec.Mounts {
		if declaredVolume.MatchString(mount.Source) {
			declared.Insert(path.Clean(mount.Destination))
		}
	}
	return declared
}

func (m Meter) inspect(ctx context.Context, containerID string) (inspected inspection, err error) {
	_, id, _ := strings.Cut(containerID, "://")
	out, err := m.Node.Output(ctx, "crictl", "inspect", "--output", "json", id)
	if err != nil {
		return inspected, err
	}
	if err := json.Unmarshal([]byte(out), &inspected); err != nil {
		return inspected, fmt.Errorf("parsing the container's status: %w", err)
	}
	return inspected, nil
}

// readScript lists those of the markers in $1 that exist, because grep prints nothing for an empty file.
const readScript = `ls -d $1 2>/dev/null; shift; exec "$@"`

func (m Meter) measureRunning(ctx context.Context, containerID string, spec corev1.Container) (*Settings, error) {
	inspected, err := m.inspect(ctx, containerID)
	if err != nil {
		return nil, err
	}

	pid := strconv.Itoa(inspected.Info.PID)
	proc := "/proc/" + pid
	markers := xslices.Map(append(markerFiles(), mtabFile), func(file string) string { return proc + "/root" + file })
	args := []string{
		"sh", "-c", readScript, "sh", strings.Join(markers, " "),
		"nsenter", "--target", pid, "--net", "--ipc", "--cgroup", "grep", "--recursive", "--no-messages", "",
		proc + "/status", proc + "/limits", proc + "/mountinfo", proc + "/cgroup",
	}

	// grep always fails, because some sysctls are unreadable.
	out, _ := m.Node.Output(ctx, append(args, sysctlPaths...)...)
	return parse(out, spec.VolumeMounts)
}

func (m Meter) measureStandIn(ctx context.Context, pod *corev1.Pod, spec corev1.Container) (*Settings, error) {
	// The pod's own namespace may have quotas, policies and injected sidecars.
	pods := m.Client.CoreV1().Pods(metav1.NamespaceSystem)
	standIn := m.standInFor(pod, spec)
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), apicall.RequestTimeout)
		defer cancel()
		_ = pods.Delete(ctx, standIn.Name, *metav1.NewDeleteOptions(0)) // otherwise its deadline ends it
	}()
	now, err := pods.Create(ctx, standIn, metav1.CreateOptions{})
	for err == nil && !readiness.PodReady(now) {
		if !wait.For(ctx, 2*apicall.PollEvery) {
			return nil, fmt.Errorf("a pod with the same settings is %s", apicall.PodState(now))
		}
		now, err = pods.Get(ctx, standIn.Name, metav1.GetOptions{})
	}
	if err != nil {
		return nil, err
	}
	return m.measureRunning(ctx, now.Status.ContainerStatuses[0].ContainerID, spec)
}

// standInFor returns a pod that asks the runtime for the same settings as a container, but only sleeps.
func (m Meter) standInFor(pod *corev1.Pod, c corev1.Container) *corev1.Pod {
	name := "kluster-stand-in-" + strings.ToLower(rand.Text()[:8])
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: ownership.Labels()},
		Spec: corev1.PodSpec{
			NodeName:                     m.Node.Name,
			SecurityContext:              pod.Spec.SecurityContext,
			RuntimeClassName:             pod.Spec.RuntimeClassName,
			HostNetwork:                  pod.Spec.HostNetwork,
			HostIPC:                      pod.Spec.HostIPC,
			HostPID:                      pod.Spec.HostPID,
			HostUsers:                    pod.Spec.HostUsers,
			Tolerations:                  pod.Spec.Tolerations,
			AutomountServiceAccountToken: new(false),
			ActiveDeadlineSeconds:        new(int64(measureTimeout.Seconds())),
			Containers: []corev1.Container{{
				Name: c.Name, Image: m.PauseImage, ImagePullPolicy: corev1.PullNever, SecurityContext: c.SecurityContext,
			}},
		},
	}
}
