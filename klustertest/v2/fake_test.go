package klustertest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
)

// fakeVariable makes the test binary act as kluster. Its value is the directory of a fakeKluster.
const fakeVariable = "KLUSTERTEST_FAKE"

func TestMain(m *testing.M) {
	if dir := os.Getenv(fakeVariable); dir != "" && !strings.HasPrefix(os.Args[1], "-test.") {
		os.Exit(actAsKluster(dir, os.Args[1:]))
	}
	os.Exit(m.Run())
}

// reply is what the fake does for the commands that start with some words.
type reply struct {
	Stdout, Stderr string
	Code           int
	// AwaitInterrupt makes the fake print Stderr, and exit only after an interrupt.
	AwaitInterrupt bool
}

func actAsKluster(dir string, args []string) int {
	line := strings.Join(args, " ")
	appendLine(filepath.Join(dir, "calls"), line)
	var replies map[string]reply
	text, _ := os.ReadFile(filepath.Join(dir, "replies"))
	if err := json.Unmarshal(text, &replies); err != nil {
		panic(err)
	}
	for prefix, r := range replies {
		if !strings.HasPrefix(line, prefix) {
			continue
		}
		interrupted := make(chan os.Signal, 1)
		signal.Notify(interrupted, os.Interrupt)
		fmt.Print(r.Stdout)
		fmt.Fprint(os.Stderr, r.Stderr)
		if r.AwaitInterrupt {
			<-interrupted
			appendLine(filepath.Join(dir, "calls"), "cleaned up")
		}
		return r.Code
	}
	return 0
}

func appendLine(file, line string) {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	fmt.Fprintln(f, line)
}

// fakeKluster is a directory with the fake's replies and its record of calls.
type fakeKluster struct {
	t        *testing.T
	dir, bin string
	replies  map[string]reply
}

// newFake makes $KLUSTER_BIN a fake that leases the cluster "c".
func newFake(t *testing.T) *fakeKluster {
	t.Helper()
	f := &fakeKluster{t: t, dir: t.TempDir(), replies: map[string]reply{}}
	self, err := os.Executable()
	must(t, err)
	f.bin = filepath.Join(f.dir, "kluster")
	must(t, os.Symlink(self, f.bin))
	t.Setenv(fakeVariable, f.dir)
	t.Setenv(binaryVariable, f.bin)

	kubeconfig := filepath.Join(f.dir, "kubeconfig")
	must(t, os.WriteFile(kubeconfig, []byte("credentials"), 0o600))
	f.on("version", reply{Stdout: `{"version": "v9", "klustertest": 4}`})
	f.on("pool lease", reply{Stdout: fmt.Sprintf(`{"name": "c", "lease": "ID", "kubeconfig": %q, "evidence": %q}`, kubeconfig, f.dir), Stderr: "leased\n"})
	return f
}

func (f *fakeKluster) on(prefix string, r reply) {
	f.t.Helper()
	f.replies[prefix] = r
	text, err := json.Marshal(f.replies)
	must(f.t, err)
	must(f.t, os.WriteFile(filepath.Join(f.dir, "replies"), text, 0o600))
}

// calls returns the command lines since the last call.
func (f *fakeKluster) calls() string {
	file := filepath.Join(f.dir, "calls")
	text, _ := os.ReadFile(file)
	os.Remove(file)
	return strings.TrimSpace(string(text))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
