package provider

import "testing"

func TestCommandSummary(t *testing.T) {
	for _, tc := range []struct {
		name, want string
		args       []string
	}{
		{name: "a command", args: []string{"crictl", "rmi", "app"}, want: "crictl rmi app"},
		{name: "a short script", args: []string{"sh", "-c", "exit 1"}, want: "sh -c exit 1"},
		{name: "a script of two lines", args: []string{"timeout", "5", "/bin/bash", "-ec", "a\nb", "arg"}, want: "timeout 5 /bin/bash -ec ..."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := CommandSummary(tc.args); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
