// Package program implements the small commands that the provider contract tests run in nodes. Fake
// nodes call it directly, and real nodes run it as the testnode binary.
package program

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Path is the location of the testnode binary in a node.
const Path = "/testnode"

// Greeting is the line that a node's init process prints when it starts.
const Greeting = "the node is up"

// Call describes one command invocation.
type Call struct {
	Args           []string // without argv[0]
	Env            []string
	Dir            string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// commands maps each command name to a function that returns its exit code.
var commands = map[string]func(ctx context.Context, c Call) int{
	"echo":   echo,
	"fail":   fail,
	"cat":    cat,
	"env":    env,
	"pwd":    pwd,
	"hold":   hold,
	"ps":     ps,
	"file":   file,
	"owners": owners,
}

// Run runs one of these commands and returns its exit code:
//
//   - echo, cat and pwd behave like the Unix commands.
//   - "fail CODE TEXT" prints TEXT to stderr and exits with status CODE.
//   - "env NAME" prints an environment variable.
//   - "hold WORD" prints WORD and blocks until ctx is done.
//   - "ps WORD" counts the other processes whose arguments contain WORD.
//   - "file PATH" prints a file.
//   - "owners PATH..." prints the UID:GID of each file.
func Run(ctx context.Context, c Call) int {
	if len(c.Args) == 0 {
		return 2
	}
	command, ok := commands[c.Args[0]]
	if !ok {
		fmt.Fprintf(c.Stderr, "unknown command %q\n", c.Args[0])
		return 2
	}
	c.Args = c.Args[1:]
	return command(ctx, c)
}

func (c Call) arg(i int) string {
	if i < len(c.Args) {
		return c.Args[i]
	}
	return ""
}

func echo(_ context.Context, c Call) int {
	fmt.Fprintln(c.Stdout, strings.Join(c.Args, " "))
	return 0
}

func fail(_ context.Context, c Call) int {
	fmt.Fprintln(c.Stderr, c.arg(1))
	code, _ := strconv.Atoi(c.arg(0))
	return code
}

func cat(_ context.Context, c Call) int {
	if _, err := io.Copy(c.Stdout, c.Stdin); err != nil {
		return 1
	}
	return 0
}

func env(_ context.Context, c Call) int {
	for _, pair := range c.Env {
		if name, value, _ := strings.Cut(pair, "="); name == c.arg(0) {
			fmt.Fprintln(c.Stdout, value)
			return 0
		}
	}
	return 1
}

func pwd(_ context.Context, c Call) int {
	fmt.Fprintln(c.Stdout, c.Dir)
	return 0
}

func hold(ctx context.Context, c Call) int {
	fmt.Fprintln(c.Stdout, c.arg(0))
	<-ctx.Done()
	return 1
}

func ps(_ context.Context, c Call) int {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	count := 0
	for _, file := range files {
		if filepath.Base(filepath.Dir(file)) == strconv.Itoa(os.Getpid()) {
			continue
		}
		line, _ := os.ReadFile(file)
		if strings.Contains(string(line), c.arg(0)) {
			count++
		}
	}
	fmt.Fprintln(c.Stdout, count)
	return 0
}

func file(_ context.Context, c Call) int {
	data, err := os.ReadFile(c.arg(0))
	if err != nil {
		fmt.Fprintln(c.Stderr, err)
		return 1
	}
	if _, err := c.Stdout.Write(data); err != nil {
		fmt.Fprintln(c.Stderr, err)
		return 1
	}
	return 0
}

func owners(_ context.Context, c Call) int {
	for _, path := range c.Args {
		info, err := os.Stat(path)
		if err != nil {
			return 1
		}
		header, err := tar.FileInfoHeader(info, "") // unlike syscall.Stat_t, it exists on Windows
		if err != nil {
			return 1
		}
		fmt.Fprintf(c.Stdout, "%d:%d\n", header.Uid, header.Gid)
	}
	return 0
}
