// Package quickgo speeds up the Go compiler on machines where page faults are expensive.
//
// A cold build starts the compiler about 3000 times, and each process touches 250 MB of new memory.
// On virtual machines, faulting in 4 KiB pages takes more than half of the time: an average
// Kubernetes package needs 2.9 s of CPU time, or 1.3 s with huge pages. If transparent huge pages
// are set to "madvise", the Go runtime does not request them, so this package rebuilds the compiler
// with a runtime that does. The compiler's output is byte-for-byte identical.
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

	"github.com/kluster-project/kluster/internal/base/encode"
)

const (
	hugePagesFile = "/sys/kernel/mm/transparent_hugepage/enabled"

	// RuntimeFile is the Go runtime source file that maps the heap.
	RuntimeFile = "src/runtime/mem_linux.go"
	// Mapped is the text in RuntimeFile before which the request for huge pages is inserted.
	Mapped     = "\t// Disable huge pages if the GODEBUG for it is set.\n"
	askForHuge = "\tsysHugePageOS(v, n)\n"

	// toolexec is a -toolexec script that runs the rebuilt compiler. It turns off the compiler's
	// garbage collector until memory use reaches 512 MiB, which is rare.
	toolexec = `#!/bin/sh
case $1 in */compile) shift; GOGC=off GOMEMLIMIT=512MiB exec "${0%/*}/compile" "$@" ;; esac
exec "$@"
`
)

// HugePages reports whether the kernel's transparent huge pages are in "madvise" mode.
func HugePages() bool {
	mode, err := os.ReadFile(hugePagesFile)
	return err == nil && bytes.Contains(mode, []byte("[madvise]"))
}

// Disabled reports whether the user asked for Go's unmodified compiler.
func Disabled() bool {
	off, _ := strconv.ParseBool(os.Getenv("KLUSTER_STOCK_COMPILER"))
	return off
}

// Output returns the name of the cache subdirectory that holds the rebuilt compiler.
func Output(toolchain string) string {
	digest := sha256.Sum256([]byte(strings.Join([]string{toolchain, runtime.GOARCH, toolexec, askForHuge}, "\n")))
	return "compiler-" + hex.EncodeToString(digest[:])[:20]
}

// Flag returns the go command flag that selects the compiler in dir.
func Flag(dir string) string { return "-toolexec=" + filepath.Join(dir, "toolexec") }

// ManyDownloads lets the go command download up to 16 modules at once. The default is one per CPU,
// although downloads are network-bound.
const ManyDownloads = "GOMAXPROCS=16"

// NoDebugInfo skips generating DWARF, which the linker would strip anyway. Every build uses it,
// including the Makefile's, so that shared packages are compiled only once.
const NoDebugInfo = "-gcflags=all=-dwarf=false"

// Make builds the compiler into dir. root is the toolchain's GOROOT, and run invokes the go
// command.
func Make(root, dir string, run func(args ...string) error) error {
	original := filepath.Join(root, RuntimeFile)
	source, err := os.ReadFile(original)
	if err != nil {
		return err
	}
	if strings.Count(string(source), Mapped) != 1 {
		return fmt.Errorf("cannot patch %s: unexpected content", original)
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
