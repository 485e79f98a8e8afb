package containerenv

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
)

func TestCompare(t *testing.T) {
	volumes := []corev1.VolumeMount{{MountPath: "/var/run/secrets"}}
	before, err := parse(`/proc/7/status:CapBnd:	00000000a80425fb
/proc/7/status:Seccomp:	0
/proc/7/limits:Max open files            1048576              1048576              files
/proc/7/mountinfo:1 0 0:1 / / rw,relatime - overlay overlay rw
/proc/7/mountinfo:2 1 0:2 / /run/secrets ro,relatime - tmpfs tmpfs rw
/proc/sys/net/ipv4/ip_unprivileged_port_start:0
/proc/sys/net/netfilter/nf_conntrack_count:3
`, volumes)
	if err != nil {
		t.Fatal(err)
	}
	after, err := parse(`/proc/9/status:CapBnd:	00000000000005fb
/proc/9/status:Seccomp:	2
/proc/9/limits:Max open files            1024                 1048576              files
/proc/9/mountinfo:1 0 0:1 / / rw,relatime - overlay overlay rw
/proc/9/mountinfo:2 1 0:2 /env /run/.containerenv ro - tmpfs tmpfs rw
/proc/sys/net/ipv4/ip_unprivileged_port_start:1024
/proc/sys/net/netfilter/nf_conntrack_count:0
`, volumes)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"capabilities removed: AUDIT_WRITE, MKNOD, NET_RAW, SETFCAP, SYS_CHROOT",
		"seccomp was off, and is filtered",
		"soft limit of open files was 1048576, and is 1024",
		"sysctl net.ipv4.ip_unprivileged_port_start was 0, and is 1024",
		"mounts added: /run/.containerenv (read-only)",
	}
	if diff := cmp.Diff(want, Compare(before, after)); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestExitedProcessIsNotAMeasurement(t *testing.T) {
	if got, err := parse("/proc/sys/net/core/somaxconn:4096\n", nil); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}
