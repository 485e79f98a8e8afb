package requests

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// handler is a runtime's entry for an OCI runtime. binary is empty if the name selects it.
type handler struct{ name, binary string }

// defaultOCI returns the name of the OCI runtime that the default handler runs. If kluster does not know that
// binary, it returns the name of the handler.
func (n *Node) defaultOCI(ctx context.Context, runtimeName string) (string, error) {
	runtime, err := cri.Get(runtimeName)
	if err != nil {
		return "", err
	}
	swapped := *n
	swapped.Runtime = runtime

	read := swapped.dockerHandler
	switch runtime.Name {
	case cri.Containerd:
		read = swapped.containerdHandler
	case cri.CRIO:
		read = swapped.crioHandler
	}
	h, err := read(ctx)
	if err != nil {
		return "", err
	}

	for _, oci := range cri.AllOCI() {
		if h.binary != "" && (h.binary == oci.Shim || path.Base(h.binary) == oci.Name) {
			return oci.Name, nil
		}
	}
	return h.name, nil
}

func (n *Node) containerdHandler(ctx context.Context) (handler, error) {
	var config struct {
		Containerd struct {
			DefaultRuntimeName string
			Runtimes           map[string]struct{ Options struct{ BinaryName string } }
		}
	}
	err := n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		status, err := c.service.Status(ctx, &runtimeapi.StatusRequest{Verbose: true})
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(status.Info["config"]), &config)
	})

	name := config.Containerd.DefaultRuntimeName
	return handler{name, config.Containerd.Runtimes[name].Options.BinaryName}, err
}

func (n *Node) crioHandler(ctx context.Context) (handler, error) {
	config, err := n.crioConfig(ctx)
	values := map[string]string{}
	for _, s := range tomlkeys.Flatten(config) {
		values[strings.Join(s.Key, "/")], _ = s.Value.(string)
	}

	name := values["crio/runtime/default_runtime"]
	return handler{name, values["crio/runtime/runtimes/"+name+"/runtime_path"]}, err
}

func (n *Node) dockerHandler(ctx context.Context) (handler, error) {
	// "docker info" would also run each of its plugins.
	output, err := n.Run(ctx, "curl", "-fsS", "--noproxy", "*", "--unix-socket", "/run/docker.sock", "http://localhost/info")
	if err != nil {
		return handler{}, err
	}
	var info struct {
		DefaultRuntime string
		Runtimes       map[string]struct{ Path string }
	}
	if err := json.Unmarshal([]byte(output), &info); err != nil {
		return handler{}, fmt.Errorf("parsing the status of Docker Engine: %w", err)
	}
	return handler{strings.TrimPrefix(info.DefaultRuntime, cri.DockerRuntimePrefix), info.Runtimes[info.DefaultRuntime].Path}, nil
}
