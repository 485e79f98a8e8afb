//go:build unix

// Package simclient turns a test binary that runs as "kluster" or "sim" into a client of the simulation
// in internal/cli. The client forwards its arguments, environment, working directory, open files and
// signals to the server, and exits with the server's answer.
//
// The scripts start about 800 clients, so a client runs from init. Without imports such as net, Go
// initializes this package before those that take most of the binary's start-up time.
package simclient

import (
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// SocketVariable is the environment variable that holds the server's address.
const SocketVariable = "SIM_SOCKET"

// Signals lists the signals that a client forwards.
var Signals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

// Invocation describes a client process.
type Invocation struct {
	Args, Env []string
	Dir       string
}

// extraFile is the descriptor of the first file in exec.Cmd.ExtraFiles.
const extraFile = 3

func init() {
	if name := filepath.Base(os.Args[0]); name == "kluster" || name == "sim" {
		Main()
	}
}

// Main asks the server to run this process's command line, and exits.
func Main() {
	code, err := forward()
	if err != nil {
		fmt.Fprintln(os.Stderr, "simulation:", err)
		os.Exit(99)
	}
	os.Exit(code)
}

func forward() (code int, err error) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, Signals...)
	conn, err := connect()
	if err != nil {
		return 0, err
	}
	dir, err := os.Getwd()
	if err != nil {
		return 0, err
	}
	args := append([]string{filepath.Base(os.Args[0])}, os.Args[1:]...)
	requests := json.NewEncoder(conn)
	if err := requests.Encode(Invocation{Args: args, Env: os.Environ(), Dir: dir}); err != nil {
		return 0, err
	}
	go func() {
		for s := range signals {
			_ = requests.Encode(s) // fails only if the command has already finished
		}
	}()
	err = json.NewDecoder(conn).Decode(&code)
	return code, err
}

// connect connects to the server. It sends the standard streams, and the extra file if there is one.
func connect() (*os.File, error) {
	files := []int{0, 1, 2}
	if inherited(extraFile) {
		files = append(files, extraFile)
		defer syscall.Close(extraFile) // its reader must see the end when the server closes it
	}
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Connect(socket, &syscall.SockaddrUnix{Name: os.Getenv(SocketVariable)}); err != nil {
		return nil, err
	}
	if err := syscall.Sendmsg(socket, []byte{0}, syscall.UnixRights(files...), nil, 0); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(socket), "server"), nil
}

// inherited reports whether a descriptor is from the parent process. Go opens its own as close-on-exec.
func inherited(fd uintptr) bool {
	flags, err := unix.FcntlInt(fd, unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}
