package kubeadm

import (
	"strings"
	"testing"
)

func TestWithoutProxyLogins(t *testing.T) {
	const login = "http://me:secret@proxy.example:3128"
	for name, test := range map[string]struct {
		command string
		env     map[string]string
		want    string
	}{
		"no login": {"kubeadm init", map[string]string{"HTTPS_PROXY": "http://proxy.example", "MAIL": "me@example.com"}, "kubeadm init"},
		"a login": {
			"kubeadm init",
			map[string]string{"HTTPS_PROXY": login, "https_proxy": login, "HTTP_PROXY": "http://proxy.example"},
			"env --unset=HTTPS_PROXY --unset=https_proxy kubeadm init",
		},
		"no scheme":       {"kubeadm join", map[string]string{"all_proxy": "token@proxy:1080"}, "env --unset=ALL_PROXY --unset=all_proxy kubeadm join"},
		"another command": {"rm -f file", map[string]string{"HTTPS_PROXY": login}, "rm -f file"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(WithoutProxyLogins(strings.Fields(test.command), test.env), " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
