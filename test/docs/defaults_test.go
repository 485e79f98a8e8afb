package docs_test

import (
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// shellProbe prints the first four rows of the table. Go would raise its own limit on open files.
const shellProbe = `
yes_no() { if "$@"; then echo Yes; else echo No; fi; }
if [ "$(ulimit -Sn)" = "$(ulimit -Hn)" ]; then echo The hard limit; else ulimit -Sn; fi
yes_no [ "$(cat /proc/sys/net/ipv4/ip_unprivileged_port_start)" = 0 ]
yes_no [ "$(cut -f2 /proc/sys/net/ipv4/ping_group_range)" != 0 ]
wanted=$((1 << 29 | 1 << 27 | 1 << 13 | 1 << 31 | 1 << 18))
case $((0x$(awk '/^CapEff/ {print $2}' /proc/self/status) & wanted)) in 0) echo No ;; "$wanted") echo Yes ;; *) echo Some ;; esac
`

// goProbe prints the next three rows.
const goProbe = `package main

import (
	"fmt"
	"os"
	"syscall"
)

func main() {
	answers := map[bool]string{true: "Yes", false: "No"}
	const ioUringSetup = 425
	_, _, errno := syscall.Syscall(ioUringSetup, 0, 0, 0)
	fmt.Println(answers[errno != syscall.EPERM && errno != syscall.ENOSYS])
	fmt.Println(answers[os.WriteFile("/declared/file", nil, 0o600) == nil])

	marker := "None"
	for _, file := range []string{"/.dockerenv", "/run/.containerenv"} {
		if _, err := os.Stat(file); err == nil {
			marker = file
		}
	}
	fmt.Println(marker)
}
`

const probeImage = "kluster.test/defaults:1"

// columns returns the columns of the only table in a text, without formatting. Each starts with its heading.
func columns(text string) [][]string {
	var all [][]string
	for line := range strings.Lines(strings.ReplaceAll(text, "`", "")) {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		for i, cell := range strings.Split(strings.Trim(line, "| \n"), " | ") {
			if i == len(all) {
				all = append(all, nil)
			}
			all[i] = append(all[i], cell)
		}
	}
	return all
}

// measureDefaults returns the cells of the table for a cluster with one node.
func measureDefaults(ctx SpecContext, c *harness.Cluster) []string {
	GinkgoHelper()
	ns, node := c.Namespace(ctx), c.Nodes(ctx)[0].Name
	output := c.FinishPod(ctx, ns, harness.Pod("shell", node, harness.Command(c.Image(ctx, "busybox"), "sh", "-c", shellProbe)))

	container := harness.Command(probeImage, "/"+harness.Entrypoint)
	container.SecurityContext = &corev1.SecurityContext{
		ReadOnlyRootFilesystem: new(true), SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
	output += c.FinishPod(ctx, ns, harness.Pod("go", node, container))

	format := "The CRI format"
	if strings.HasPrefix(c.MustExec(ctx, node, "sh", "-c", "cat /var/log/pods/"+ns+"_go_*/*/0.log"), `{"log"`) {
		format = "Docker's JSON format"
	}
	return strings.Split(output+format, "\n")
}

var _ = It("docs/migration.md has the defaults that a pod measures on each runtime", func(ctx SpecContext) {
	sh, name := newShell()
	runtimes := columns(guideSection("Defaults that differ", name))[1:]
	Expect(runtimes).NotTo(BeEmpty())

	binary, err := harness.Compile(ctx, sh.dir, goProbe)
	Expect(err).NotTo(HaveOccurred())
	image := harness.Image{Ref: probeImage, Files: map[string][]byte{harness.Entrypoint: binary}, Volumes: map[string]struct{}{"/declared": {}}}
	archive, err := image.Save(sh.dir)
	Expect(err).NotTo(HaveOccurred())
	c := sh.kluster.Create(ctx, name, "--runtime", runtimes[0][0])
	c.Must(ctx, "load", "--cluster", name, "--archive", archive)

	var measured [][]string
	for _, column := range runtimes {
		c.Must(ctx, "runtime", "swap", "--cluster", name, "--to", column[0], "--all")
		measured = append(measured, append([]string{column[0]}, measureDefaults(ctx, c)...))
	}
	Expect(measured).To(Equal(runtimes))
}, SpecTimeout(limit))
