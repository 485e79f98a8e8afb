package host

import (
	"os"
	"testing"
)

func TestResolve(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"home", "dot/kube", "dot/secret"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{
		"home/.kube": "../dot/kube", "dot/kube/config": "../secret/config", "home/up": ".kube/../file",
		"home/dangling": "../dot/new", "loop": "loop", "deeper": "missing/../deeper/x",
	} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]string{
		"plain":                  "plain",
		"missing/dirs/file":      "missing/dirs/file",
		"home/.kube/config":      "dot/secret/config",
		"home/.kube/../file":     "dot/file",
		"home/up":                "dot/file",
		"home/dangling/sub/file": "dot/new/sub/file",
		"loop":                   "",
		"deeper":                 "",
	} {
		if got, err := Resolve(path); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}
}
