package downloads_test

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"os"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/pkg/stdcopy"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// importImage creates an image in the engine. The files map gives the host file for each path in
// the image.
func (h *host) importImage(ctx context.Context, ref string, files map[string]string) {
	GinkgoHelper()
	var root bytes.Buffer
	w := tar.NewWriter(&root)
	for name, file := range files {
		data, err := os.ReadFile(file)
		Expect(err).NotTo(HaveOccurred())
		Expect(w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(data))})).To(Succeed())
		Expect(w.Write(data)).To(Equal(len(data)))
	}
	Expect(w.Close()).To(Succeed())
	progress, err := h.API.ImageImport(ctx, image.ImportSource{Source: &root, SourceName: "-"}, ref, image.ImportOptions{})
	Expect(err).NotTo(HaveOccurred())
	defer progress.Close()
	Expect(io.ReadAll(progress)).NotTo(ContainSubstring("errorDetail"))
}

// useContainer makes the host run kluster in a container that holds only the binary and CA
// certificates. Its home directory persists between commands.
func (h *host) useContainer(ctx context.Context, env []string, binds ...string) {
	GinkgoHelper()
	const ref, certificates = "downloads/client:1", "/etc/ssl/certs/ca-certificates.crt"
	h.importImage(ctx, ref, map[string]string{"kluster": release, certificates[1:]: certificates})
	env = append(append(env, h.env...), "HOME=/root")
	binds = append(binds, h.Path("home")+":/root", h.bed.PinsFile()+":/pins:ro")
	h.run = func(ctx context.Context, args ...string) harness.Result {
		GinkgoHelper()
		return h.runContainer(ctx,
			&container.Config{Image: ref, Cmd: append([]string{"/kluster"}, args...), Env: append(env, "KLUSTER_PINS=/pins"), WorkingDir: "/root"},
			&container.HostConfig{NetworkMode: "host", Binds: binds})
	}
}

func (h *host) runContainer(ctx context.Context, config *container.Config, hostConfig *container.HostConfig) harness.Result {
	GinkgoHelper()
	created, err := h.API.ContainerCreate(ctx, config, hostConfig, nil, nil, "")
	Expect(err).NotTo(HaveOccurred())
	start := time.Now()
	Expect(h.Engine().Start(ctx, created.ID)).To(Succeed())
	logs, err := h.API.ContainerLogs(ctx, created.ID, container.LogsOptions{ShowStdout: true, ShowStderr: true, Follow: true})
	Expect(err).NotTo(HaveOccurred())
	defer logs.Close()
	var stdout, stderr bytes.Buffer
	_, err = stdcopy.StdCopy(&stdout, &stderr, logs)
	Expect(err).NotTo(HaveOccurred(), "after: %s", &stderr)
	r := harness.Result{Args: config.Cmd, Stdout: stdout.String(), Stderr: stderr.String()}
	exited, failed := h.API.ContainerWait(ctx, created.ID, container.WaitConditionNotRunning)
	select {
	case exit := <-exited:
		r.Code, r.Took = int(exit.StatusCode), time.Since(start)
	case err := <-failed:
		Fail(err.Error())
	}
	Expect(h.Engine().Remove(ctx, created.ID)).To(Succeed())
	return r
}
