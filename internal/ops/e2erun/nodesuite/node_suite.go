package nodesuite

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// KubeletLog is the log of the kubelet that the node suite starts.
	KubeletLog = reportDir + "/kubelet.log"
	reportDir  = Dir + "/logs"
	// kubeletConfig is the file from which the suite derives its kubelet's configuration.
	kubeletConfig  = Dir + "/base-kubelet-config.json"
	systemSpecFile = Dir + "/system.yaml"
	// apiAddress is where the suite's API server listens.
	apiAddress = "127.0.0.1:6443"
)

//go:embed kubelet.yaml
var kubeletSettings []byte

//go:embed system.yaml
var systemSpec []byte

// setUp gives the suite what it expects of a machine. Its kubelet accepts anonymous requests, so only
// the node itself may reach that. The Summary API spec assumes that a machine has received a megabyte.
const setUp = `
ln -s /usr/bin/kubelet ` + Dir + `/kubelet
printf '#!/bin/sh\nexec "$@"\n' > /usr/local/bin/sudo
chmod 755 /usr/local/bin/sudo
if [ -d ` + nodespec.KubeletDropIns + ` ]; then cp -RT ` + nodespec.KubeletDropIns + ` ` + Dir + `/kubelet.conf.d; fi
for tables in iptables $([ ! -e /proc/net/if_inet6 ] || echo ip6tables); do
  for port in 10250 10255; do $tables -w -I INPUT -i eth0 -p tcp --dport $port -j DROP; done
done
ping -q -f -w 5 -c 1000 -s 1400 "$(ip route show default | cut -d ' ' -f 3)" || true
`

// freeKubeletSlice removes the cgroup of the node's own pods. The suite's kubelet moves itself there, and
// cgroup v2 allows no process in a cgroup that delegates controllers.
const freeKubeletSlice = `
if [ -d /sys/fs/cgroup/kubelet.slice ]; then systemctl stop kubelet.slice; fi
if [ -d /sys/fs/cgroup/kubelet.slice ]; then find /sys/fs/cgroup/kubelet.slice -depth -type d -exec rmdir {} +; fi
`

// stopServices ends what a run of the suite has left running for the evidence of its last specs.
const stopServices = `
systemctl stop 'kubelet-*'
pkill -KILL -f '^` + Dir + `/[^ ]+ --run-services-mode' || true
`

// PrepareNodeSuite makes room for the node suite's own API server and kubelet, and returns the
// flags for e2e_node.test.
func (n *Node) PrepareNodeSuite(ctx context.Context, runtime cri.Runtime, cfg *clusterconfig.Cluster) ([]string, error) {
	if err := n.stopKubernetes(ctx, runtime); err != nil {
		return nil, err
	}
	dnsDomain, err := n.writeKubeletConfig(ctx)
	if err != nil {
		return nil, err
	}
	if err := n.write(ctx, systemSpecFile, bytes.NewReader(systemSpec)); err != nil {
		return nil, err
	}
	if _, err := n.script(ctx, "setting up the node suite", setUp+freeKubeletSlice, nil); err != nil {
		return nil, err
	}
	process, cgroup, err := n.describeUnit(ctx, runtime.Units[len(runtime.Units)-1])
	if err != nil {
		return nil, err
	}
	n.beforeRun = stopServices
	n.token = rand.Text()

	return []string{
		"--node-name=" + n.Name, "--report-dir=" + reportDir, "--bearer-token=" + n.token, "--stop-services=false",
		"--prepull-images=false", // that would pull gigabytes for specs that are left out
		"--system-spec-file=" + systemSpecFile,
		"--kubelet-config-file=" + kubeletConfig, "--kubelet-flags=--runtime-cgroups=" + cgroup,
		"--container-runtime-endpoint=" + runtime.Socket, "--container-runtime-process-name=" + process, "--container-runtime-pid-file=",
		"--dns-domain=" + dnsDomain, "--runtime-config=" + kubeadm.JoinPairs(cfg.RuntimeConfig),
		"--feature-gates=" + kubeadm.JoinPairs(cfg.FeatureGates), "--service-feature-gates=" + kubeadm.JoinPairs(cfg.FeatureGates),
	}, nil
}

// writeKubeletConfig starts from the node's configuration, which has the user's settings and those for this
// host. It returns the DNS domain in it.
func (n *Node) writeKubeletConfig(ctx context.Context) (string, error) {
	own, err := n.script(ctx, "reading the kubelet's configuration", "cat /var/lib/kubelet/config.yaml", nil)
	if err != nil {
		return "", err
	}
	var config map[string]json.RawMessage
	var known struct{ ClusterDomain string }
	err = errors.Join(yaml.Unmarshal(own, &known), yaml.Unmarshal(own, &config), yaml.Unmarshal(kubeletSettings, &config))
	if err != nil {
		return "", fmt.Errorf("parsing the kubelet's configuration of node %s: %w", n.Name, err)
	}
	return known.ClusterDomain, n.write(ctx, kubeletConfig, bytes.NewReader(encode.JSON(config)))
}

// describeUnit returns the name of a systemd unit's main process, and its cgroup.
func (n *Node) describeUnit(ctx context.Context, unit string) (process, cgroup string, err error) {
	script := fmt.Sprintf(`cat "/proc/$(systemctl show -P MainPID %[1]s)/comm"; systemctl show -P ControlGroup %[1]s`, unit)
	out, err := n.script(ctx, "inspecting "+unit, script, nil)
	process, cgroup, _ = strings.Cut(strings.TrimSpace(string(out)), "\n")
	return process, cgroup, err
}

// API returns the client configuration for the node suite's API server. It connects through a command in
// the node, so that no port is exposed. Its connections end when ctx is done.
func (n *Node) API(ctx context.Context) *rest.Config {
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close() // which is how the client learns of a failure
			_ = n.Exec(ctx, provider.Command{Args: []string{"socat", "STDIO", "TCP:" + address}, Stdin: far, Stdout: far})
		}()
		return near, nil
	}
	selfSigned := rest.TLSClientConfig{Insecure: true}
	return &rest.Config{Host: "https://" + apiAddress, BearerToken: n.token, TLSClientConfig: selfSigned, Dial: dial}
}
