//go:build unix

package cli

// The scripts in testdata/script run the real commands and operations. Only the container engine
// (sim_test.go), the processes in nodes (sim_node_test.go) and the Kubernetes API (sim_api_test.go)
// are simulated. Every script starts with an empty engine, in which node images appear on first use.
// Scripts run offline, with their own $HOME and $KLUSTER_CACHE. $VERSION is the default Kubernetes
// version.
//
// Commands, in addition to testscript's:
//
//	kluster ARGS...      run kluster and expect success; also in $PATH, for exec and sh
//	exits N COMMAND...   run a command and expect exit status N
//	freeport VAR...      set each variable to a free TCP port
//	listen VAR           set the variable to a TCP port that is in use until the script ends
//
// Every call that reaches the simulation is described by one line:
//
//	engine OPERATION OBJECT   engine StartNode kluster-lb ("engine Connect" is the first call)
//	exec NODE: COMMAND        exec kluster-worker-1: systemctl stop kubelet
//	api CLUSTER: METHOD PATH  api kluster: DELETE /api/v1/nodes/kluster-worker-1
//
// Rules match these lines with a regular expression. The newest matching rule applies. Without a
// rule, a command that sim_node_test.go does not know succeeds and prints nothing.
//
//	sim calls                  print the calls since the last "sim calls"; check them with stdout
//	sim answer RE TEXT [N]     a node command prints TEXT and exits with status N (default 0)
//	sim echo RE                a node command prints its line, then copies its standard input
//	sim fail RE [MESSAGE]      a call fails; the messages "unavailable", "port" and "subnet" stand for
//	                           the provider's errors, and an API request fails with 403 (429 for "budget")
//	sim interrupt RE           the first matching call sends SIGINT to kluster and waits for it
//	sim hang RE                a call blocks until it is canceled or the rules are reset
//	sim await                  wait until a call hangs, such as one of "kluster ... &"
//	sim reset                  remove all rules
//
// Other commands change or inspect the simulation:
//
//	sim stop|start|pause NODE...   change containers without kluster
//	sim rm NODE...                 remove containers without kluster
//	sim containers                 print "NAME STATE" for all containers
//	sim write NODE PATH FILE       copy FILE into a node
//	sim read NODE PATH             print a file of a node
//	sim container NAME LABEL=VALUE...   create a container with labels, such as a killed command's record
//	sim cert NODE PATH DURATION    write a certificate that expires after DURATION
//	sim host JSON                  set fields of provider.Host, such as {"Arch": "s390x"}
//	sim image REF [VERSION]        add an image; with VERSION, a node image
//	sim archive REF FILE           save an image as "docker save" does
//	sim layout DIR                 save an untagged image as an OCI layout
//	sim login REGISTRY             give the host credentials for a registry
//	sim certinfo KUBECONFIG        print the subject and lifetime of the client certificate
//	sim api CLUSTER METHOD PATH [FILE]   send a request with a JSON or YAML body and print the response
//
// A script's kluster commands run inside one server process (sim_server_test.go). A signal therefore
// interrupts all running commands except fault guards, and SIGKILL acts like a cancellation.
// Code that builds its own Kubernetes client instead of using Env.Clients (e2e run) is not
// simulated, so test it only up to its checks.

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/testutil/simclient"
	"github.com/kluster-project/kluster/internal/testutil/testport"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"kluster": simclient.Main, "sim": simclient.Main, "sim-server": simServer})
}

func TestScripts(t *testing.T) {
	options, err := setup.Config()
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			// Scripts that change $PATH can use $BIN and $OLDPATH to find the original executables.
			bin, _, _ := strings.Cut(env.Getenv("PATH"), string(os.PathListSeparator))
			env.Setenv("BIN", bin)
			env.Setenv("OLDPATH", env.Getenv("PATH"))
			env.Setenv("HOME", env.WorkDir+"/.home")
			env.Setenv("KLUSTER_CACHE", env.WorkDir+"/.cache")
			env.Setenv("VERSION", options.KubernetesVersions[0])
			env.Setenv(download.OfflineVariable, "1")
			return startSimServer(env)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "freeport": freePort, "listen": listen},
	})
}

func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits N COMMAND...")
	}
	err := ts.Exec(args[1], args[2:]...)
	code := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if got := strconv.Itoa(code); got != args[0] {
		ts.Fatalf("exit status %s, want %s", got, args[0])
	}
}

func freePort(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: freeport VAR...")
	}
	ctx, release := context.WithCancel(context.Background())
	ts.Defer(release)
	for _, name := range args {
		port, err := testport.Reserve(ctx)
		ts.Check(err)
		ts.Setenv(name, strconv.Itoa(port))
	}
}

func listen(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: listen VAR")
	}
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	ts.Check(err)
	ts.Setenv(args[0], strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
	ts.Defer(func() { _ = l.Close() })
}
