package boot

import "testing"

func TestOnlyLowInotifyLimitsAreRaised(t *testing.T) {
	const instances, watches = "/proc/sys/fs/inotify/max_user_instances", "/proc/sys/fs/inotify/max_user_watches"
	m, _ := newMachine(t, map[string]string{instances: "128\n", watches: "100000\n"})
	mustStep(t, m, "inotify")
	if got := m.text(t, instances) + " " + m.text(t, watches); got != "8192 100000\n" {
		t.Errorf("the limits are %q", got)
	}
}
