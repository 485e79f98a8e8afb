package containerenv

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
)

const onDocker = `/proc/7/root/.dockerenv
/proc/7/root/etc/mtab
/proc/7/status:CapBnd:	00000000a80425fb
/proc/7/status:Seccomp:	0
/proc/7/limits:Max open files            1048576              1048576              files
/proc/7/mountinfo:1 0 0:1 / / rw,relatime - overlay overlay rw
/proc/7/mountinfo:2 1 0:2 / /run/secrets ro,relatime - tmpfs tmpfs rw
/proc/7/mountinfo:3 1 8:1 /var/lib/docker/volumes/HEX/_data /data rw - ext4 /dev/sda1 rw
/proc/7/mountinfo:4 1 8:1 /var/lib/docker/containers/HEX/hostname /etc/hostname rw - ext4 /dev/sda1 rw
/proc/7/cgroup:4:memory:/kubepods/pod1/HEX
/proc/7/cgroup:0::/
/proc/sys/net/ipv4/ip_unprivileged_port_start:0
/proc/sys/net/ipv4/ping_group_range:0	2147483647
/proc/sys/net/netfilter/nf_conntrack_count:3
`

const onCRIO = `/proc/9/root/run/.containerenv
/proc/9/status:CapBnd:	00000000000005fb
/proc/9/status:Seccomp:	2
/proc/9/limits:Max open files            1024                 1048576              files
/proc/9/mountinfo:1 0 0:1 / / rw,relatime - overlay overlay rw
/proc/9/mountinfo:2 1 0:2 /env /run/.containerenv ro - tmpfs tmpfs rw
/proc/9/mountinfo:3 1 0:2 / /sys/dev ro - tmpfs tmpfs rw
/proc/9/mountinfo:4 1 0:2 /containers/HEX/userdata/hostname /etc/hostname rw - tmpfs tmpfs rw
/proc/9/mountinfo:5 1 0:1 /product_uuid /sys/devices/virtual/dmi/id/product_uuid ro - overlay overlay rw
/proc/9/cgroup:4:memory:/kubepods/pod2/crio-HEX
/proc/sys/net/ipv4/ip_unprivileged_port_start:1024
/proc/sys/net/ipv4/ping_group_range:1	0
/proc/sys/net/netfilter/nf_conntrack_count:0
`

func mustParse(t *testing.T, text string) *Settings {
	t.Helper()
	volumes := []corev1.VolumeMount{{MountPath: "/var/run/secrets"}}
	settings, err := parse(strings.ReplaceAll(text, "HEX", strings.Repeat("a", 64)), volumes)
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

func TestCompare(t *testing.T) {
	want := []string{
		"the image's VOLUME /data was a writable mount, and is part of the root file system",
		"capabilities removed: AUDIT_WRITE, MKNOD, NET_RAW, SETFCAP, SYS_CHROOT",
		"soft limit of open files was 1048576, and is 1024",
		"sysctl net.ipv4.ip_unprivileged_port_start was 0, and is 1024: " +
			"a lower port now needs root and the capability NET_BIND_SERVICE",
		"sysctl net.ipv4.ping_group_range was 0 2147483647, and is 1 0: ping now needs the capability NET_RAW",
		"marker files removed: /.dockerenv",
		"the name in /proc/self/cgroup was ID, and is crio-ID",
		"the source of /etc/hostname in /proc/self/mountinfo was containers/ID/hostname, and is ID/userdata/hostname",
		"seccomp was off, and is filtered",
		"marker files added: /run/.containerenv",
		"mounts added: /sys/dev (read-only)",
		"the runtime no longer creates /etc/mtab",
		"the container ID in the pod's status was docker://ID, and is cri-o://ID",
		"the image name in the pod's status was app:1, and is docker.io/library/app:1",
	}

	before, after, id := mustParse(t, onDocker), mustParse(t, onCRIO), strings.Repeat("a", 64)
	before.addReported(corev1.ContainerStatus{ContainerID: "docker://" + id, Image: "app:1"})
	after.addReported(corev1.ContainerStatus{ContainerID: "cri-o://" + id, Image: "docker.io/library/app:1"})

	got := Compare(before, after, Unseen{}, "")

	if diff := cmp.Diff(Differences{Others: want}, got, cmpopts.SortSlices(strings.Compare)); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestOnlyTheLossesThatFitTheFailureExplainIt(t *testing.T) {
	tests := []struct {
		name, failure string
		isReversed    bool
		// want has a part of each line.
		want []string
	}{
		{name: "open files", failure: "accept4() failed (24: Too many open files)", want: []string{"open files"}},
		{name: "a low port", failure: "httpd: bind: Permission denied", want: []string{"ip_unprivileged_port_start"}},
		{name: "ping", failure: "ping: permission denied (are you root?)", want: []string{"NET_RAW", "ping_group_range"}},
		{name: "a marker", failure: "no /.dockerenv", want: []string{"/.dockerenv"}},
		{name: "mtab", failure: "cannot read /etc/mtab", want: []string{"/etc/mtab"}},
		{name: "a crash loop", failure: "CrashLoopBackOff: cannot connect to localhost"},
		{name: "the container's ID", failure: "cannot find the container ID", want: []string{"/cgroup", "/mountinfo"}},
		{name: "io_uring", failure: "io_uring_setup: operation not permitted", want: []string{"io_uring"}},
		{name: "only an errno", failure: "operation not permitted"},
		{name: "an error of the application", failure: "FATAL no registry config path"},
		{name: "a gain", failure: "too many open files; bind: permission denied; ping", isReversed: true},
		{name: "a mount", failure: "stat /sys/dev/block: no such file", isReversed: true, want: []string{"/sys/dev"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			before, after := mustParse(t, onDocker), mustParse(t, onCRIO)
			if tt.isReversed {
				before, after = after, before
			}

			got := Compare(before, after, Unseen{LosesIOUring: true}, tt.failure).Possible

			if !slices.EqualFunc(got, tt.want, strings.Contains) {
				t.Errorf("got %q, want lines about %q", got, tt.want)
			}
		})
	}
}

func TestAStandInDoesNotLoseVolumes(t *testing.T) {
	after := mustParse(t, onCRIO)
	after.isPartial = true

	got := Compare(mustParse(t, onDocker), after, Unseen{}, "").Others

	if slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, "VOLUME") }) {
		t.Errorf("got %q, want no line about a VOLUME", got)
	}
}

func TestExitedProcessIsNotAMeasurement(t *testing.T) {
	if got, err := parse("/proc/sys/net/core/somaxconn:4096\n", nil); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}

func TestMountsOfVolumesAreCompared(t *testing.T) {
	const volume = "/proc/7/mountinfo:5 1 0:1 / /var/run/secrets ro %s - ext4 /dev/sda1 rw\n"
	const below = "/proc/7/mountinfo:6 5 0:3 / /var/run/secrets/%s rw - tmpfs tmpfs rw\n"
	before := mustParse(t, onDocker+fmt.Sprintf(volume+below, "master:1", "old"))
	after := mustParse(t, onDocker+fmt.Sprintf(volume+below, "", "new"))

	want := []string{"the mount /var/run/secrets was (ro, slave), and is (ro, private)"}
	if got := CompareMounts(before, after); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
