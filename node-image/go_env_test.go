package nodeimage

import (
	"os/exec"
	"slices"
	"testing"
)

func TestGoEnvKeepsOnlyTheCompilerWrapper(t *testing.T) {
	t.Setenv("GOFLAGS", "-mod=vendor -toolexec=/opt/wrap -tags=mine")
	cmd := exec.Cmd{Env: GoEnv()}
	if env := cmd.Environ(); !slices.Contains(env, "GOFLAGS=-toolexec=/opt/wrap") {
		t.Errorf("got %q", env)
	}
}
