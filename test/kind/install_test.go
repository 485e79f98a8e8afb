package kind_test

import (
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("the installed kind follows an upgrade of kluster, and reports its removal", func(ctx SpecContext) {
	dir := GinkgoT().TempDir()
	k, link := harness.New(), filepath.Join(dir, "kluster")
	Expect(os.Symlink(k.Bin, link)).To(Succeed()) // as package managers install it
	k.Bin = link
	k.Must(ctx, "kind", "install")
	k.Bin = filepath.Join(dir, "kind")
	Expect(k.Must(ctx, "version").Stdout).To(HavePrefix("kind v"))

	Expect(os.Remove(link)).To(Succeed())
	Expect(k.Run(ctx, "version")).To(And(HaveField("Code", 1), HaveField("Stderr", ContainSubstring("kluster kind install"))))

	Expect(os.WriteFile(link, []byte("#!/bin/sh\necho upgraded \"$@\"; exit 7\n"), 0o755)).To(Succeed())
	Expect(k.Run(ctx, "version")).To(And(HaveField("Code", 7), HaveField("Stdout", "upgraded kind version\n")))
})
