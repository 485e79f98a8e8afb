//go:build unix

package cli

// The simulation is kept in memory but must outlive each command. Each script therefore has a
// server process, which holds the simulation and runs the commands. The kluster and sim executables
// are only clients (package simclient).

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/testutil/simclient"
)

func isGuard(args []string) bool {
	return len(args) > 2 && slices.Equal(args[1:3], fault.GuardArgs)
}

// check exits the server process if err is not nil.
func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "simulation:", err)
		os.Exit(99)
	}
}

// startSimServer starts a script's server, which exits when the script ends.
func startSimServer(env *testscript.Env) error {
	dir, err := os.MkdirTemp("", "sim") // $WORK may be too long for a socket address
	if err != nil {
		return err
	}
	env.Defer(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "socket")
	env.Setenv(simclient.SocketVariable, socket)
	server := exec.CommandContext(context.Background(), "sim-server", socket)
	server.Env, server.Stderr = env.Vars, os.Stderr
	stdin, err := server.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := server.StdoutPipe()
	if err != nil {
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	env.Defer(func() {
		if err := errors.Join(stdin.Close(), server.Wait()); err != nil {
			env.T().Fatal("simulation server: ", err)
		}
	})
	_, err = stdout.Read(make([]byte, 1)) // wait until the server is listening
	return err
}

// simServer serves clients until its standard input is closed.
func simServer() {
	signal.Notify(make(chan os.Signal, 1), simclient.Signals...) // survive signals between commands
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: os.Args[1]})
	check(err)
	self, err := exec.LookPath("kluster")
	check(err)
	s := newSimulation(self)
	go func() {
		for {
			conn, err := listener.AcceptUnix()
			check(err)
			go s.serve(conn)
		}
	}()
	fmt.Println()
	_, err = io.Copy(io.Discard, os.Stdin)
	check(err)
	os.Exit(0)
}

// serve runs one client's command and sends back the exit status.
func (s *simulation) serve(conn *net.UnixConn) {
	defer conn.Close()
	files := receiveFiles(conn)
	requests := json.NewDecoder(conn)
	var inv simclient.Invocation
	check(requests.Decode(&inv))
	exit := func(code int) {
		for _, f := range files {
			_ = f.Close()
		}
		_ = json.NewEncoder(conn).Encode(code) // fails only if the client was killed
	}
	streams := command.Streams{In: files[0], Out: files[1], Err: files[2]}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if inv.Args[0] == "sim" || isGuard(inv.Args) {
		go func() { _ = requests.Decode(new(syscall.Signal)); cancel() }()
		exit(s.runAside(ctx, inv, streams, files[len(files)-1]))
		return
	}
	adopt(inv)
	os.Stdout = files[1] // cobra writes completion scripts there
	ctx, stop := command.Interruptible(ctx, streams.Err, exit)
	s.rules.setCommand(ctx)
	go func() {
		var sig syscall.Signal
		for requests.Decode(&sig) == nil {
			check(syscall.Kill(os.Getpid(), sig))
		}
		cancel()
	}()
	code := MainOf(ctx, inv.Args[0], inv.Args[1:], streams, s.deps())
	stop()
	exit(code)
}

// runAside runs a sim command or a fault guard. These run concurrently with a kluster command, so
// they must not change process-wide state. fault.Guard is called directly because the guard command
// would reply on the server's file descriptor 3 instead of the client's.
func (s *simulation) runAside(ctx context.Context, inv simclient.Invocation, streams command.Streams, answers *os.File) int {
	var err error
	if isGuard(inv.Args) {
		err = fault.Guard(ctx, s.env(status.Discard), streams.In, answers)
	} else {
		err = s.control(ctx, inv.Dir, inv.Args[1:], streams.Out)
	}
	if err != nil {
		fmt.Fprintln(streams.Err, err)
		return 1
	}
	return 0
}

// adopt gives the server the client's environment and working directory.
func adopt(inv simclient.Invocation) {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); !slices.Contains(inv.Env, pair) {
			check(os.Unsetenv(name))
		}
	}
	for _, pair := range inv.Env {
		name, value, _ := strings.Cut(pair, "=")
		check(os.Setenv(name, value))
	}
	check(os.Chdir(inv.Dir))
}

func receiveFiles(conn *net.UnixConn) (files []*os.File) {
	oob := make([]byte, 128)
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), oob)
	check(err)
	messages, err := syscall.ParseSocketControlMessage(oob[:n])
	check(err)
	fds, err := syscall.ParseUnixRights(&messages[0])
	check(err)
	for _, fd := range fds {
		files = append(files, os.NewFile(uintptr(fd), "client file"))
	}
	return files
}
