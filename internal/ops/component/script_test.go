package component

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"testing"

	"al.essio.dev/pkg/shellescape"
	"github.com/google/go-cmp/cmp"
)

// sandbox runs node.sh on the host, in a directory that has a file, a symlink and a staged binary.
type sandbox struct {
	*testing.T
	dir string
}

func newSandbox(t *testing.T) sandbox {
	t.Helper()
	if goruntime.GOOS != "linux" {
		t.Skip("node.sh is for Linux")
	}
	s := sandbox{t, t.TempDir()}
	if err := s.command("bash", "-c", "mkdir files staged; echo old >files/file; chmod 600 files/file; ln -s dangling files/link; echo binary >staged/new").Run(); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s sandbox) command(words ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), "bash", "-c", nodeScript+shellescape.QuoteCommand(words))
	cmd.Dir, cmd.Stderr = s.dir, s.Output()
	cmd.Env = os.Environ()
	for _, name := range []string{"pending", "staged", "units", "lock"} {
		cmd.Env = append(cmd.Env, name+"="+filepath.Join(s.dir, name))
	}
	return cmd
}

func (s sandbox) change(more ...string) *exec.Cmd {
	at := func(name string) string { return filepath.Join(s.dir, name) }
	return s.command(append([]string{
		"change", "echo undone >" + at("files/undo"),
		"write", "new\n", at("files/file"), "link", at("staged/new"), at("files/added"), "symlink", "added", at("files/link"),
	}, more...)...)
}

// check compares all files, except the lock, as "PATH MODE-OR-TARGET CONTENT".
func (s sandbox) check(want ...string) {
	s.Helper()
	out, err := s.command("bash", "-c", `find * ! -type d ! -name lock | sort | while read -r f; do
		if [ -L $f ]; then echo $f $(readlink $f); else echo $f $(stat -c %A $f | cut -c5) $(cat $f); fi; done`).Output()
	if err != nil {
		s.Fatal(err)
	}
	if diff := cmp.Diff(want, strings.Split(strings.TrimSpace(string(out)), "\n")); diff != "" {
		s.Errorf("files (-want +got):\n%s", diff)
	}
}

var rolledBack = []string{"files/file - old", "files/link dangling", "files/undo r undone"}

func TestCommittedEditsStay(t *testing.T) {
	s := newSandbox(t)
	cmd := s.change()
	cmd.Stdin = strings.NewReader("\n\ncommit\n")
	if out, err := cmd.Output(); err != nil || string(out) != "ready\ncommitted\n" {
		t.Fatalf("%q, %v", out, err)
	}
	s.check("files/added r binary", "files/file - new", "files/link added")
}

func TestClosingStdinRollsBack(t *testing.T) {
	s := newSandbox(t)
	if err := s.change().Run(); err != nil {
		t.Fatal(err)
	}
	s.check(rolledBack...)
}

func TestAFailedEditRollsBackTheEarlierOnes(t *testing.T) {
	s := newSandbox(t)
	cmd := s.change("copy", "missing", filepath.Join(s.dir, "files/other"))
	cmd.Stdin = strings.NewReader("commit\n")
	if out, err := cmd.Output(); err == nil || strings.Contains(string(out), "ready") {
		t.Fatalf("%q, %v", out, err)
	}
	s.check(rolledBack...)
}

func TestTheNextCommandRollsBackAKilledScript(t *testing.T) {
	s := newSandbox(t)
	cmd := s.change()
	stdin, _ := cmd.StdinPipe()
	defer stdin.Close()
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(stdout, make([]byte, len("ready"))); err != nil {
		t.Fatal(err)
	}
	_, _ = cmd.Process.Kill(), cmd.Wait()
	if _, err := os.Stat(filepath.Join(s.dir, "units/multi-user.target.wants/kluster-rollback.service")); err != nil {
		t.Errorf("a reboot would not roll back: %v", err)
	}
	if err := s.command("settle").Run(); err != nil {
		t.Fatal(err)
	}
	s.check(rolledBack...)
}
