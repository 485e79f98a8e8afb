package procgroup

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// newTerminal returns both ends of a pseudo-terminal.
func newTerminal(t *testing.T) (user, process *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	t.Cleanup(func() { user.Close() })
	must(t, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(user.Fd()), unix.TIOCGPTN)
	must(t, err)
	process, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	return user, process
}

// The caller is a job of a shell, which reads from the terminal before, between and after.
func TestInteractiveCommandSharesTheTerminal(t *testing.T) {
	user, process := newTerminal(t)
	cmd := exec.CommandContext(t.Context(), "sh", "-mc", `"$0"; echo prompt; read x; echo "shell:$x"; fg; read x; echo "shell:$x"`, os.Args[0])
	cmd.Env = runner(t, `read x; echo "command:$x"; read x; echo "command:$x"`, "24h").Env
	cmd.Stdin, cmd.Stdout, cmd.Stderr = process, process, process
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(t, cmd.Start())
	must(t, process.Close())

	const ctrlZ = "\x1a"
	screen := bufio.NewScanner(user)
	for _, step := range [][2]string{{"a\n", "command:a"}, {ctrlZ, "prompt"}, {"b\n", "shell:b"}, {"c\n", "command:c"}, {"d\n", "shell:d"}} {
		_, err := user.WriteString(step[0])
		must(t, err)
		for !strings.Contains(screen.Text(), step[1]) {
			if !screen.Scan() {
				t.Fatalf("the terminal closed before %q", step[1])
			}
		}
	}
	must(t, cmd.Wait())
}
