package downloads_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = It("plans a node's packages on a clock that is a day behind", func(ctx SpecContext) {
	packages := "Package: planted\nVersion: 1\nArchitecture: all\nFilename: planted.deb\nSize: 1\nSHA256: " + strings.Repeat("0", 64) + "\n"
	tomorrow := time.Now().UTC().Add(24 * time.Hour).Format(time.RFC1123)
	release := fmt.Sprintf("Date: %s\nSHA256:\n %x %d Packages\n", tomorrow, sha256.Sum256([]byte(packages)), len(packages))
	archive := GinkgoT().TempDir()
	Expect(os.WriteFile(filepath.Join(archive, "Packages"), []byte(packages), 0o644)).To(Succeed())
	Expect(os.WriteFile(filepath.Join(archive, "Release"), []byte(release), 0o644)).To(Succeed())

	// Ignore the host's apt settings, which may turn the date check off.
	config := filepath.Join(GinkgoT().TempDir(), "apt.conf")
	Expect(os.WriteFile(config, fmt.Appendf(nil, "Dir::Etc::Parts %q;\n", GinkgoT().TempDir()), 0o644)).To(Succeed())

	cmd := exec.CommandContext(ctx, "sh", "-eu", "../../node-image/build/apt.sh", "plan-extract", "planted")
	cmd.Env = append(os.Environ(), "APT_CONFIG="+config, "INPUT="+GinkgoT().TempDir(), "SOURCES=deb [trusted=yes] copy:"+archive+" ./")
	out, err := cmd.CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s", out)
	Expect(string(out)).To(ContainSubstring("planted.deb"))
}, commandTimeout)
