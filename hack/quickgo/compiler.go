package main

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

	// runtimeFile is the Go runtime source file that maps the heap.
	runtimeFile = "src/runtime/mem_linux.go"
	// mapped is the text in runtimeFile before which the request for huge pages is inserted.
	mapped     = "\t// Disable huge pages if the GODEBUG for it is set.\n"
	askForHuge = "\tsysHugePageOS(v, n)\n"

	// toolexec is a -toolexec script that runs the rebuilt tools in place of one GOROOT's. It turns off
	// the compiler's garbage collector until memory use reaches 512 MiB, which is rare. The linker often
	// needs more, so it only collects less often.
	toolexec = `#!/bin/sh
case $1 in
%[1]q/pkg/tool/*/compile) shift; GOGC=off GOMEMLIMIT=512MiB exec "${0%%/*}/compile" "$@" ;;
%[1]q/pkg/tool/*/link) shift; GOGC=400 exec "${0%%/*}/link" "$@" ;;
esac
exec "$@"
`
)

// hasHugePages reports whether the kernel's transparent huge pages are in "madvise" mode.
func hasHugePages() bool {
	mode, err := os.ReadFile(hugePagesFile)
	return err == nil && bytes.Contains(mode, []byte("[madvise]"))
}

// disabled reports whether the user asked for Go's unmodified compiler.
func disabled() bool {
	off, _ := strconv.ParseBool(os.Getenv("KLUSTER_STOCK_COMPILER"))
	return off
}

// outputName returns the name of the cache subdirectory that holds the rebuilt compiler.
func outputName(toolchain string) string {
	digest := sha256.Sum256([]byte(strings.Join([]string{toolchain, runtime.GOARCH, toolexec, askForHuge}, "\n")))
	return "compiler-" + hex.EncodeToString(digest[:])[:20]
}

// toolexecFlag returns the go command flag that selects the compiler in dir.
func toolexecFlag(dir string) string { return "-toolexec=" + filepath.Join(dir, "toolexec") }

// makeCompiler builds the compiler and the linker into dir. root is the toolchain's GOROOT, and run invokes the go
// command.
func makeCompiler(root, dir string, run func(args ...string) error) error {
	original := filepath.Join(root, runtimeFile)
	source, err := os.ReadFile(original)
	if err != nil {
		return err
	}
	if strings.Count(string(source), mapped) != 1 {
		return fmt.Errorf("cannot patch %s: unexpected content", original)
	}
	changed, overlay := filepath.Join(dir, filepath.Base(runtimeFile)), filepath.Join(dir, "overlay")
	for name, text := range map[string]string{
		changed:                        strings.Replace(string(source), mapped, askForHuge+mapped, 1),
		overlay:                        string(encode.JSON(map[string]any{"Replace": map[string]string{original: changed}})),
		filepath.Join(dir, "toolexec"): fmt.Sprintf(toolexec, root),
	} {
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			return err
		}
	}
	return run("build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-overlay="+overlay,
		"-o", dir, "cmd/compile", "cmd/link")
}
