package create

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

// recorder is a provider that records the node specs and files that Run sends to it.
type recorder struct {
	provider.Provider
	mu   sync.Mutex
	sent bytes.Buffer
}

func (r *recorder) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	r.mu.Lock()
	fmt.Fprintf(&r.sent, "%+v\n", spec)
	r.mu.Unlock()
	return r.Provider.CreateNode(ctx, spec)
}

func (r *recorder) CopyTo(ctx context.Context, id, dir string, tar io.Reader) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Provider.CopyTo(ctx, id, dir, io.TeeReader(tar, &r.sent))
}

const fullImage, otherImage = "kluster/node:full", "kluster/node:other"

// labFor returns a lab whose images contain every runtime and load balancer, and the create options
// for the given configuration file.
func labFor(t *testing.T, file string) (*clustertest.Lab, Options) {
	t.Helper()
	l := clustertest.NewLab(t)
	l.Fake.Auth = map[string]provider.Credentials{"private.example": {Username: "me", Password: "secret"}}
	for _, ref := range []string{fullImage, otherImage} {
		clustertest.Hold(t, l.Fake, ref, clustertest.Booted, nodespec.Manifest{
			Kubernetes: "v1.36.3", Runtimes: cri.Names(), KubeadmDefaults: true, PatchesAllRuntimes: true,
			Components: []nodespec.ComponentRecord{{Name: "runc"}, {Name: "crun"}, {Name: loadbalancer.Get("nginx").Package}},
			Images:     []nodespec.ImageRecord{{Ref: "a/pause:1"}, {Ref: "a/agnhost:1"}, {Ref: "a/busybox:1"}, {Ref: "a/local-path-provisioner:1"}},
		})
	}
	if !strings.Contains(file, "apiVersion:") {
		file = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n" + file
	}
	flags := clusterconfig.Flags{Image: fullImage}
	if strings.Contains(file, "\nimage:") {
		flags.Image = ""
	}
	cfg, err := clusterconfig.Parse("f", []byte(file), flags, clusterconfig.Options{KubernetesVersions: []string{"v1.36.3"}, Runtimes: cri.Names(), OCIRuntimes: cri.OCINames(), ReadFile: os.ReadFile, PodNetworks: []string{"calico"}})
	if err != nil {
		t.Fatal(err)
	}
	return l, Options{Config: cfg, Wait: time.Minute, Kubeconfig: l.Config}
}

func sentFor(t *testing.T, file string) string {
	t.Helper()
	l, opt := labFor(t, file)
	r := &recorder{Provider: l}
	if _, err := Run(t.Context(), l.Env(t, r), opt); err != nil {
		t.Fatal(err)
	}
	return r.sent.String()
}

// effects maps each configuration field to two strings: a file that sets the field, and text that
// is sent to the provider only if the field is set.
func effects(t *testing.T) map[string][2]string {
	t.Helper()
	ca, err := pki.NewServers("test", time.Now())
	dir := t.TempDir()
	if err != nil || os.WriteFile(filepath.Join(dir, "ca.pem"), ca.Certificate(), 0o600) != nil {
		t.Fatal("no CA: ", err)
	}
	mount := "nodes: [{extraMounts: [{hostPath: " + dir + ", containerPath: /data, readOnly: true, selinuxRelabel: true, propagation: HostToContainer}]}]"
	port := "[{containerPort: 4321, hostPort: 28765, listenAddress: 0.0.0.0, protocol: %s}]"
	nodePort, lbPort := "nodes: [{extraPortMappings: "+fmt.Sprintf(port, "UDP")+"}]", "networking: {loadBalancerPorts: "+fmt.Sprintf(port, "TCP")+"}"
	taint := "nodes: [{}, {role: worker, taints: [{key: k, value: v, effect: NoExecute}]}]"
	all := map[string][2]string{
		"name":                   {"name: mine", "Name:mine-control-plane-1"},
		"image":                  {"image: " + otherImage, "Image:" + otherImage},
		"runtime":                {"runtime: cri-o", "crio.sock"},
		"ociRuntime":             {"ociRuntime: crun", `"ociRuntime": "crun"`},
		"ephemeral":              {"ephemeral: true", "unsafe-no-fsync"},
		"hardened":               {"hardened: true", "encryption-provider-config"},
		"kubeadmDefaults":        {"kubeadmDefaults: true", `"kubeadmDefaults": true`},
		"privileged":             {"privileged: true", "Privileged:true"},
		"certificateAuthorities": {"certificateAuthorities: [" + dir + "/ca.pem]", "ca-certificates/kluster-1.crt"},
		"featureGates":           {"featureGates: {AllBeta: true}", "AllBeta=true"},
		"runtimeConfig":          {"runtimeConfig: {api/all: 'true'}", "api/all=true"},
		"proxy.http":             {"proxy: {http: 'http://p.example:1'}", "HTTP_PROXY:http://p.example:1"},
		"proxy.https":            {"proxy: {https: 'http://p.example:1'}", "HTTPS_PROXY:http://p.example:1"},
		"proxy.no":               {"proxy: {http: 'http://p.example:1', 'no': [n.example]}", "NO_PROXY:n.example"},
		"registries.mirrors":     {"registries: {mirrors: {a.example: ['https://m.example']}}", "mirrors.d/20-user.json"},
		"registries.credentials": {"registries: {credentials: [private.example]}", base64.StdEncoding.EncodeToString([]byte("me:secret"))},

		"networking.podSubnet":                       {"networking: {podSubnet: 10.77.0.0/16}", "podSubnet: 10.77.0.0/16"},
		"networking.serviceSubnet":                   {"networking: {serviceSubnet: 10.78.0.0/16}", "- 10.78.0.10"},
		"networking.nodeSubnet":                      {"networking: {nodeSubnet: 10.79.0.0/24}", "Addrs:[10.79.0."},
		"networking.network":                         {"networking: {network: mesh}", "Network:mesh"},
		"networking.ipFamily":                        {"networking: {ipFamily: dual}", "10.244.0.0/16,fd00:10:244::/56"},
		"networking.kubeProxyMode":                   {"networking: {kubeProxyMode: nftables}", "mode: nftables"},
		"networking.cni":                             {"networking: {cni: none}", `"cni": "none"`},
		"networking.apiBalancer":                     {"networking: {apiBalancer: nginx}", "nginx.conf"},
		"networking.loadBalancer":                    {"networking: {loadBalancer: none}", `!"balancerAddrs"`},
		"networking.apiServerAddress":                {"networking: {apiServerAddress: 0.0.0.0}", "HostAddr:0.0.0.0"},
		"networking.apiServerPort":                   {"networking: {apiServerPort: 28764}", "HostPort:28764"},
		"networking.dnsSearch":                       {"networking: {dnsSearch: [s.example]}", `"keepDNSSearch": false`},
		"networking.loadBalancerPorts.containerPort": {lbPort, ":4321"},
		"networking.loadBalancerPorts.hostPort":      {lbPort, "HostPort:28765"},
		"networking.loadBalancerPorts.listenAddress": {lbPort, "HostAddr:0.0.0.0"},
		"networking.loadBalancerPorts.protocol":      {lbPort, "0.0.0.0 Protocol:tcp"},

		"nodes.role":                            {"nodes: [{}, {role: worker}]", "Name:kluster-worker-1"},
		"nodes.count":                           {"nodes: [{count: 3}]", "Name:kluster-control-plane-3"},
		"nodes.image":                           {"image: " + fullImage + "\nnodes: [{image: " + otherImage + "}]", "Image:" + otherImage},
		"nodes.runtime":                         {"nodes: [{runtime: cri-o}]", "crio.sock"},
		"nodes.ociRuntime":                      {"nodes: [{ociRuntime: crun}]", `"ociRuntime": "crun"`},
		"nodes.labels":                          {"nodes: [{labels: {tier: gold}}]", "tier=gold"},
		"nodes.cpus":                            {"nodes: [{cpus: 1500m}]", "CPUs:1.5"},
		"nodes.memory":                          {"nodes: [{memory: 1Gi}]", "Memory:1073741824"},
		"nodes.env":                             {"nodes: [{env: {A: 100% b}}]", `DefaultEnvironment="A=100%% b"`},
		"nodes.taints.key":                      {taint, "taints=k="},
		"nodes.taints.value":                    {taint, "k=v:"},
		"nodes.taints.effect":                   {taint, "v:NoExecute"},
		"nodes.extraMounts.hostPath":            {mount, "HostPath:" + dir},
		"nodes.extraMounts.containerPath":       {mount, "Path:/data"},
		"nodes.extraMounts.readOnly":            {mount, "ReadOnly:true"},
		"nodes.extraMounts.selinuxRelabel":      {mount, "SELinuxRelabel:true"},
		"nodes.extraMounts.propagation":         {mount, "Propagation:rslave"},
		"nodes.extraPortMappings.containerPort": {nodePort, "NodePort:4321"},
		"nodes.extraPortMappings.hostPort":      {nodePort, "HostPort:28765"},
		"nodes.extraPortMappings.listenAddress": {nodePort, "HostAddr:0.0.0.0"},
		"nodes.extraPortMappings.protocol":      {nodePort, "Protocol:udp"},
	}
	for field, patch := range map[string][2]string{
		"kubeadm":    {"[{kind: ClusterConfiguration, apiServer: {extraArgs: {event-ttl: 7h}}}]", "value: 7h"},
		"kubelet":    {"{maxPods: 77}", "\nmaxPods: 77"},
		"kubeProxy":  {"{metricsBindAddress: '0.0.0.0:7'}", "\nmetricsBindAddress: 0.0.0.0:7"},
		"containerd": {"['oom_score = 77']", `"runtimePatches"`},
		"docker":     {"{debug: true}", `"dockerPatches"`},
		"crio":       {"['crio.runtime.pids_limit = 77']", `"crioPatches"`},
	} {
		all["patches."+field] = [2]string{"patches: {" + field + ": " + patch[0] + "}", patch[1]}
		all["nodes.patches."+field] = [2]string{"nodes: [{patches: {" + field + ": " + patch[0] + "}}]", patch[1]}
	}
	return all
}

const prepareSuite, helmTest = "test/prepare/prepare_test.go", "internal/ops/prepare/helm_test.go"

// shownElsewhere lists the fields that trigger a build or download and cannot be tested here. It
// maps each field to the file that tests it.
var shownElsewhere = map[string]string{
	"kubernetesVersion": "test/versions/versions_test.go", "imageFrom": "test/downloads/downloads_test.go",
	"simulatedNodes": "test/configs/simulated_test.go", "addons": "internal/ops/create/addons_install_test.go",
	"prepare.images": prepareSuite, "prepare.manifests": prepareSuite, "prepare.pull": "test/cluster/pull_test.go",
	"prepare.charts.name": helmTest, "prepare.charts.chart": helmTest, "prepare.charts.repo": helmTest, "prepare.charts.version": helmTest,
	"prepare.charts.namespace": helmTest, "prepare.charts.valuesFiles": helmTest, "prepare.charts.values": helmTest,
	"prepare.charts.wait": helmTest, "prepare.charts.args": helmTest, "prepare.steps": helmTest, "prepare.wait": prepareSuite,
	"nodes.devices":              "test/devices/devices_test.go",
	"nodes.kubernetesVersion":    "internal/ops/create/kubelets_test.go",
	"registries.local.hostPort":  "internal/ops/create/use_registries_test.go",
	"registries.caches.registry": "internal/ops/create/use_registries_test.go", "registries.caches.url": "test/runtimes/registry_test.go",
}

// fieldsOf returns the paths of all leaf fields of a type.
func fieldsOf(of reflect.Type, path string) (all []string) {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}
	if of.Kind() != reflect.Struct || shownElsewhere[strings.TrimPrefix(path, ".")] != "" {
		return []string{path[1:]}
	}
	for field := range of.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "apiVersion" && name != "kind" {
			all = append(all, fieldsOf(field.Type, path+"."+name)...)
		}
	}
	return all
}

func TestEveryFieldHasAnEffect(t *testing.T) {
	usual, all := sentFor(t, ""), effects(t)
	for _, field := range fieldsOf(reflect.TypeFor[v1alpha1.Cluster](), "") {
		clustertest.InBubble(t, field, func(t *testing.T) {
			t.Helper()
			effect, ok := all[field]
			if !ok {
				if _, err := os.Stat(filepath.Join("../../..", shownElsewhere[field])); err != nil || shownElsewhere[field] == "" {
					t.Fatal("no test shows the effect of this field")
				}
				return
			}
			text, removes := strings.CutPrefix(effect[1], "!")
			if with, without := strings.Contains(sentFor(t, effect[0]), text), strings.Contains(usual, text); with == removes || without != removes {
				t.Errorf("%q is sent with the field: %v, and without it: %v", text, with, without)
			}
		})
	}
}

func TestDryRunRefusesWhatCreateRefuses(t *testing.T) {
	const kind = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n"
	for says, file := range map[string]string{
		"nodeRegistration.name":             "patches: {kubeadm: [{kind: InitConfiguration, nodeRegistration: {name: first}}]}",
		"JSON 6902 patch 1":                 kind + `kubeadmConfigPatchesJSON6902: [{kind: ClusterConfiguration, patch: '[{op: remove, path: /none/x}]'}]`,
		"runtime JSON patch 1":              kind + `containerdConfigPatchesJSON6902: ['[{op: remove, path: /none/x}]']`,
		"conflicts with a file":             "nodes: [{extraMounts: [{hostPath: " + t.TempDir() + ", containerPath: /var/lib/kubelet, readOnly: true}]}]",
		"not found in the container engine": "image: kluster/node:missing",
		"supports only IPv4":                "networking: {cni: calico, ipFamily: dual}",
		"EphemeralContainers was removed":   "featureGates: {EphemeralContainers: true}",
	} {
		l, opt := labFor(t, file)
		env := l.Env(t, l)
		dry := Check(t.Context(), env, opt)
		_, wet := Run(t.Context(), env, opt)
		if !strings.Contains(fmt.Sprint(dry), says) || !strings.Contains(fmt.Sprint(wet), says) || failure.Code(dry) != failure.Code(wet) {
			t.Errorf("dry run: %v\ncreate: %v", dry, wet)
		}
		l.CheckGone(t, opt.Config.Name)
	}
}

func TestALocalRegistryNamesTheMissingInsecureEntry(t *testing.T) {
	l, opt := labFor(t, "registries: {local: {hostPort: 5002}}")
	l.Fake.HostInfo.LoopbackNeedsTLS = true
	l.Fake.HostInfo.InsecureRegistries = []string{"localhost:5001"}
	var notes strings.Builder
	env := l.Env(t, l)
	env.Reporter = status.New(status.Options{Out: &notes})

	err := Check(t.Context(), env, opt)

	if want := `needs "localhost:5002" in the insecure-registries`; err != nil || !strings.Contains(notes.String(), want) {
		t.Errorf("got %v and the notes %q, want %q", err, notes.String(), want)
	}
}
