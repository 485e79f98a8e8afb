package harness

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/pkg/jsonmessage"
	"github.com/docker/go-connections/nat"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

// Registry is an entry in the output of "kluster registry list -o json".
type Registry struct {
	Name, Kind, Address, Upstream, State, Image string
	Clusters                                    []string
}

// Registries returns all kluster registries on the engine.
func (k *Kluster) Registries(ctx context.Context) []Registry {
	ginkgo.GinkgoHelper()
	var all []Registry
	k.Must(ctx, "registry", "list", "-o", "json").Decode(&all)
	return all
}

// LocalRegistry returns the engine's only local registry, creating it if needed. A registry created
// here is deleted when the specs end.
func (k *Kluster) LocalRegistry(ctx context.Context) Registry {
	ginkgo.GinkgoHelper()
	for range 2 {
		for _, r := range k.Registries(ctx) {
			if r.Kind == "registry" {
				return r
			}
		}
		ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) { k.Must(ctx, "registry", "delete", "kluster-registry", "--force") })
		k.Must(ctx, "registry", "create")
	}
	ginkgo.Fail("the local registry is not listed after it was created")
	return Registry{}
}

// Upstream is a registry container that stands in for a remote registry.
type Upstream struct {
	engine *Engine
	id     string
	// Containers reach the registry at URL. The host reaches it at Address, for example
	// "localhost:40123".
	URL, Address string
}

// registryConfig is the configuration file for the CNCF Distribution registry server.
const registryConfig = `{"version": "0.1", "storage": {"filesystem": {"rootdirectory": "/srv"}}, "http": {"addr": ":5000"}}`

// StartUpstream starts a registry container, using a node image as the container's image.
func (e *Engine) StartUpstream(ctx context.Context, name, nodeImage string) *Upstream {
	ginkgo.GinkgoHelper()
	created, err := e.API.ContainerCreate(ctx, &container.Config{
		Image: nodeImage, ExposedPorts: nat.PortSet{"5000/tcp": {}}, Env: []string{"OTEL_TRACES_EXPORTER=none", "CONFIG=" + registryConfig},
		Entrypoint: []string{"sh", "-c", `echo "$CONFIG" >/config.yml && exec registry serve /config.yml`},
	}, &container.HostConfig{
		PortBindings: nat.PortMap{"5000/tcp": {{HostIP: "127.0.0.1"}}}, // any free port
	}, nil, nil, name)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	u := &Upstream{engine: e, id: created.ID}
	ginkgo.DeferCleanup(u.Remove)
	gomega.Expect(e.API.ContainerStart(ctx, created.ID, container.StartOptions{})).To(gomega.Succeed())
	c, err := e.API.ContainerInspect(ctx, created.ID)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	u.Address = "localhost:" + c.NetworkSettings.Ports["5000/tcp"][0].HostPort
	u.URL = fmt.Sprintf("http://%s:5000", c.NetworkSettings.Networks["bridge"].IPAddress)
	gomega.Eventually(ctx, func(ctx context.Context) error { _, err := Get(ctx, "http://"+u.Address+"/v2/"); return err }).
		WithTimeout(20 * time.Second).Should(gomega.Succeed())
	return u
}

// Remove removes the registry's container, if it exists.
func (u *Upstream) Remove(ctx context.Context) error {
	err := u.engine.API.ContainerRemove(ctx, u.id, container.RemoveOptions{Force: true, RemoveVolumes: true})
	if err != nil && strings.Contains(err.Error(), "No such container") {
		return nil
	}
	return err
}

// PushProgram builds an image that prints the given text, and pushes it as "docker push" would.
func (e *Engine) PushProgram(ctx context.Context, ref, text string) {
	ginkgo.GinkgoHelper()
	archive, err := ProgramImage(ctx, ginkgo.GinkgoT().TempDir(), ref, fmt.Sprintf("package main\n\nfunc main() { print(%q) }\n", text))
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	f, err := os.Open(archive)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer f.Close()
	loaded, err := e.API.ImageLoad(ctx, f)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(jsonmessage.DisplayJSONMessagesStream(loaded.Body, io.Discard, 0, false, nil)).To(gomega.Succeed())
	loaded.Body.Close()
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) {
		_, err := e.API.ImageRemove(ctx, ref, image.RemoveOptions{})
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
	})
	pushed, err := e.API.ImagePush(ctx, ref, image.PushOptions{RegistryAuth: "e30="}) // base64 of {}: anonymous
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer pushed.Close()
	gomega.Expect(jsonmessage.DisplayJSONMessagesStream(pushed, io.Discard, 0, false, nil)).To(gomega.Succeed())
}

// Pulled returns a container that runs the given image with imagePullPolicy Always.
func Pulled(ref string) corev1.Container {
	c := Command(ref)
	c.ImagePullPolicy = corev1.PullAlways
	return c
}
