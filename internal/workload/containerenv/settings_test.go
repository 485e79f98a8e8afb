package containerenv

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
)

const onDocker = `/proc/7/root/.dockerenv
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
	}
	if diff := cmp.Diff(want, Compare(mustParse(t, onDocker), mustParse(t, onCRIO), "")); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestTheChangeThatFitsTheSymptomIsFirst(t *testing.T) {
	tests := []struct{ name, symptom, want string }{
		{"open files", "accept4() failed (24: Too many open files)", "open files"},
		{"a low port", "httpd: bind: Permission denied", "ip_unprivileged_port_start"},
		{"ping", "ping: permission denied (are you root?)", "NET_RAW"},
		{"loopback", "listening on 127.0.0.1:8080", "/.dockerenv"},
		{"the container's ID", "cannot find the container ID", "/proc/self/"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := Compare(mustParse(t, onDocker), mustParse(t, onCRIO), tt.symptom)
			if !strings.Contains(got[0], tt.want) {
				t.Errorf("got %q first, want a line about %s", got[0], tt.want)
			}
		})
	}
}

func TestAStandInDoesNotLoseVolumes(t *testing.T) {
	after := mustParse(t, onCRIO)
	after.isPartial = true

	got := Compare(mustParse(t, onDocker), after, "")

	if slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, "VOLUME") }) {
		t.Errorf("got %q, want no line about a VOLUME", got)
	}
}

func TestExitedProcessIsNotAMeasurement(t *testing.T) {
	if got, err := parse("/proc/sys/net/core/somaxconn:4096\n", nil); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}
