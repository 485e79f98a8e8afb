// Package quickgo makes Go's compiler quicker on machines where a page fault is dear.
//
// Most of a first build is Go's compiler, started some 3000 times. Each process fills
// 250 MB of fresh memory, and on virtual machines the faults of 4 KiB pages take more
// than half of its time: 2.9 s of a processor for an average package of Kubernetes, 1.3 s
// with huge pages. Where the kernel gives these to those who ask for them only
// ("madvise"), Go's runtime does not ask. So the toolchain's compiler is compiled once
// more, with a runtime that does. What it compiles is the same to the byte.
package quickgo

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/encode"
)

const (
	hugePagesFile = "/sys/kernel/mm/transparent_hugepage/enabled"

	// RuntimeFile is the file of Go's runtime that maps the heap.
	RuntimeFile = "src/runtime/mem_linux.go"
	// Mapped is the line in it before which a huge page can be asked for.
	Mapped     = "\t// Disable huge pages if the GODEBUG for it is set.\n"
	askForHuge = "\tsysHugePageOS(v, n)\n"

	// toolexec runs the tools of the go command, of which one is replaced. Garbage is
	// not collected below 512 MiB: most compilers end before.
	toolexec = `#!/bin/sh
case $1 in */compile) shift; GOGC=off GOMEMLIMIT=512MiB exec "${0%/*}/compile" "$@" ;; esac
exec "$@"
`
)

// HugePages reports whether processes get huge pages only on request.
func HugePages() bool {
	mode, err := os.ReadFile(hugePagesFile)
	return err == nil && bytes.Contains(mode, []byte("[madvise]"))
}

// Disabled reports whether the user asked for Go's unmodified compiler.
func Disabled() bool {
	off, _ := strconv.ParseBool(os.Getenv("KLUSTER_STOCK_COMPILER"))
	return off
}

// Output is the name of the compiler's folder among the outputs of builds.
func Output(toolchain string) string {
	digest := sha256.Sum256([]byte(strings.Join([]string{toolchain, runtime.GOARCH, toolexec, askForHuge}, "\n")))
	return "compiler-" + hex.EncodeToString(digest[:])[:20]
}

// Flag is the argument by which go uses the compiler in a folder.
func Flag(dir string) string { return "-toolexec=" + filepath.Join(dir, "toolexec") }

// ManyDownloads has a go command download up to 16 modules at once: it downloads as many as it
// has processors, though it only waits for the network.
const ManyDownloads = "GOMAXPROCS=16"

// NoDebugInfo leaves out what the linker would drop. Everything is compiled with it, so that
// what programs have in common is compiled once; the Makefile has it, too.
const NoDebugInfo = "-gcflags=all=-dwarf=false"

// Make puts the compiler into a folder. root is the toolchain's, and run runs go.
func Make(root, dir string, run func(args ...string) error) error {
	original := filepath.Join(root, RuntimeFile)
	source, err := os.ReadFile(original)
	if err != nil {
		return err
	}
	if strings.Count(string(source), Mapped) != 1 {
		return fmt.Errorf("%s is not as it is known", original)
	}
	changed, overlay := filepath.Join(dir, filepath.Base(RuntimeFile)), filepath.Join(dir, "overlay")
	for name, text := range map[string]string{
		changed:                        strings.Replace(string(source), Mapped, askForHuge+Mapped, 1),
		overlay:                        string(encode.JSON(map[string]any{"Replace": map[string]string{original: changed}})),
		filepath.Join(dir, "toolexec"): toolexec,
	} {
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			return err
		}
	}
	return run("build", "-trimpath", NoDebugInfo, "-ldflags=-s -w", "-overlay="+overlay, "-o", filepath.Join(dir, "compile"), "cmd/compile")
}
