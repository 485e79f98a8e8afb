package e2erun

import (
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/node-image/build"
)

// missingLoader returns the dynamic loader that a binary needs, if the host lacks it. Upstream links
// e2e.test and ginkgo with glibc, which Alpine does not have.
func missingLoader(binary string) string {
	file, err := elf.Open(binary)
	if err != nil {
		return "" // not a Linux binary
	}
	defer file.Close()
	for _, segment := range file.Progs {
		if segment.Type != elf.PT_INTERP {
			continue
		}
		text, _ := io.ReadAll(segment.Open()) // starting a damaged binary reports the error
		loader := strings.TrimRight(string(text), "\x00")
		if _, err := os.Stat(loader); errors.Is(err, fs.ErrNotExist) {
			return loader
		}
	}
	return ""
}

// runnable returns a path that starts binary on this host. If the host lacks the binary's loader, that
// is a script in dir, which starts it with the glibc that the last argument provides.
func runnable(binary, dir string, glibc func() (build.Glibc, error)) (string, error) {
	missing := missingLoader(binary)
	if missing == "" {
		return binary, nil
	}
	name := filepath.Base(binary)
	libc, err := glibc()
	if err != nil {
		err = fmt.Errorf("%s needs glibc, but the host has no %s; getting Debian's: %w", name, missing, err)
		return "", failure.With(err, failure.Hint("run kluster on a system with glibc, such as Debian or Ubuntu"))
	}
	command := shellescape.QuoteCommand([]string{libc.Loader, "--library-path", libc.LibraryPath, binary})
	script := filepath.Join(dir, name)
	if err := os.WriteFile(script, []byte("#!/bin/sh\nexec "+command+" \"$@\"\n"), 0o755); err != nil {
		return "", fmt.Errorf("writing a script that starts %s: %w", name, err)
	}
	return script, nil
}
