// Package deviceplugin offers a node's host devices to pods as extended resources.
package deviceplugin

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	api "k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// RegistryDir is the directory that the kubelet watches for plugin sockets. A restarted kubelet
// finds the plugins there and registers them again.
const RegistryDir = "/var/lib/kubelet/plugins_registry"

// sharedUnits is how many containers can share a device file. It matches the default maxPods.
const sharedUnits = 110

// Serve reads a nodespec.Devices from file and runs a device plugin for each resource in it until
// ctx is done. The plugins' sockets are created in dir.
func Serve(ctx context.Context, file, dir string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var devices nodespec.Devices
	if err := json.Unmarshal(text, &devices); err != nil {
		return fmt.Errorf("parsing %s: %w", file, err)
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for i, resource := range devices.Resources {
		p := &plugin{resource: resource, id: "kluster-" + strconv.Itoa(i)}
		group.Go(func() error { return p.serve(ctx, filepath.Join(dir, p.id+".sock")) })
	}
	return group.Wait()
}

// plugin serves one resource.
type plugin struct {
	api.UnimplementedDevicePluginServer
	registration.UnimplementedRegistrationServer
	resource nodespec.DeviceResource
	id       string
}

func (p *plugin) serve(ctx context.Context, socket string) error {
	if err := os.RemoveAll(socket); err != nil { // a killed node leaves it behind
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	api.RegisterDevicePluginServer(server, p)
	registration.RegisterRegistrationServer(server, p)
	defer context.AfterFunc(ctx, server.Stop)()
	return server.Serve(listener)
}

func (p *plugin) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{Type: registration.DevicePlugin, Name: p.resource.Name, SupportedVersions: []string{api.Version}}, nil
}

// NotifyRegistrationStatus ignores a failure, because the kubelet logs it and retries.
func (*plugin) NotifyRegistrationStatus(context.Context, *registration.RegistrationStatus) (*registration.RegistrationStatusResponse, error) {
	return &registration.RegistrationStatusResponse{}, nil
}

func (*plugin) GetDevicePluginOptions(context.Context, *api.Empty) (*api.DevicePluginOptions, error) {
	return &api.DevicePluginOptions{}, nil
}

func (p *plugin) ListAndWatch(_ *api.Empty, stream api.DevicePlugin_ListAndWatchServer) error {
	list := &api.ListAndWatchResponse{}
	for _, id := range p.units() {
		list.Devices = append(list.Devices, &api.Device{ID: id, Health: api.Healthy})
	}
	if err := stream.Send(list); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

// units returns the device IDs to advertise to the kubelet.
func (p *plugin) units() (ids []string) {
	if len(p.resource.CDI) > 0 {
		return p.resource.CDI
	}
	for i := range sharedUnits {
		ids = append(ids, strconv.Itoa(i))
	}
	return ids
}

func (p *plugin) Allocate(_ context.Context, req *api.AllocateRequest) (*api.AllocateResponse, error) {
	all := &api.AllocateResponse{}
	for _, container := range req.GetContainerRequests() {
		all.ContainerResponses = append(all.ContainerResponses, p.allocate(container.GetDevicesIds()))
	}
	return all, nil
}

func (p *plugin) allocate(ids []string) *api.ContainerAllocateResponse {
	out := &api.ContainerAllocateResponse{}
	for _, path := range p.resource.Paths {
		out.Devices = append(out.Devices, &api.DeviceSpec{HostPath: path, ContainerPath: path, Permissions: "rw"})
	}
	if len(p.resource.CDI) == 0 {
		return out
	}
	for _, id := range ids {
		out.CdiDevices = append(out.CdiDevices, &api.CDIDevice{Name: id})
	}
	// Kubelets before v1.29 ignore CdiDevices, so also list the devices in an annotation.
	out.Annotations = map[string]string{"cdi.k8s.io/" + p.id: strings.Join(ids, ",")}
	return out
}
