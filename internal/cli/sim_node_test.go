//go:build unix

package cli

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

// simNode is the state of the processes in a node. simulation.mu protects it.
type simNode struct {
	provider.Node
	boots      int
	runtime    string // the running container runtime, if it differs from the configured one
	registered bool   // the kubelet has created its Node object
	etcdID     uint64 // 0 unless the node is an etcd member
	faults     map[string]faultspec.Order
	images     []object // imported images, as crictl lists them
	blobs      string   // a "blob DIGEST" line for each imported blob
}

// node returns the state of a container. The caller must hold s.mu.
func (s *simulation) node(n provider.Node) *simNode {
	if s.nodes[n.ID] == nil {
		s.nodes[n.ID] = &simNode{faults: map[string]faultspec.Order{}}
	}
	s.nodes[n.ID].Node = n
	return s.nodes[n.ID]
}

// exec runs a command in a node and returns its exit status.
func (s *simulation) exec(ctx context.Context, n provider.Node, cmd provider.Command) int {
	call := "exec " + n.Name + ": " + describe(&cmd)
	scripted, err := s.rules.apply(ctx, call)
	switch {
	case err != nil:
	case scripted == nil:
		err = s.run(n, cmd)
	case scripted.action == "echo":
		fmt.Fprintln(cmd.Stdout, call)
		_, err = io.Copy(cmd.Stdout, cmd.Stdin)
	default:
		fmt.Fprintln(cmd.Stdout, scripted.text)
		return scripted.code
	}
	if err != nil {
		if ctx.Err() == nil {
			fmt.Fprintln(cmd.Stderr, err)
		}
		return 1
	}
	return 0
}

// describe returns the text that rules match: the command line, and the changes that it asks of the agent.
func describe(cmd *provider.Command) string {
	line := strings.ReplaceAll(strings.Join(cmd.Args, " "), "\n", " ")
	if !slices.Equal(cmd.Args, agentclient.Command) {
		return line
	}
	var request agentapi.Request
	_ = json.NewDecoder(cmd.Stdin).Decode(&request)
	cmd.Stdin = bytes.NewReader(encode.JSON(request))
	return strings.Join(append(xslices.Distinct(xslices.Map(request, clustertest.ChangeOf)), line), " ")
}

// run simulates a command in a node. It implements only the commands whose output or side effects
// kluster depends on.
func (s *simulation) run(container provider.Node, cmd provider.Command) error {
	input, err := io.ReadAll(cmd.Stdin)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, line := s.node(container), strings.Join(cmd.Args, " ")
	switch {
	case path.Base(cmd.Args[0]) == "kluster-node":
		return s.runAgent(n, cmd.Args[1:], input, cmd.Stdout)
	case slices.Equal(cmd.Args, agentclient.Command):
		return s.answer(n, input, cmd.Stdout)
	case line == "cat /proc/1/stat":
		fmt.Fprintf(cmd.Stdout, "1 (systemd) S %s%d 0\n", strings.Repeat("0 ", 18), n.boots)
	case line == "systemctl --no-block reboot":
		n.boots++
	case strings.HasPrefix(line, "systemctl start --no-block "+faultspec.UndoUnit("")):
		maps.DeleteFunc(n.faults, func(id string, _ faultspec.Order) bool { return strings.Contains(line, id) })
	case line == "systemctl is-system-running":
		fmt.Fprintln(cmd.Stdout, "running")
	case cmd.Args[0] == "readlink":
		fmt.Fprintln(cmd.Stdout, cmd.Args[len(cmd.Args)-1])
	case listsImages(cmd.Args):
		fmt.Fprintf(cmd.Stdout, "%simages\n%s\n", n.blobs, encode.JSON(object{"images": n.images}))
	case strings.HasSuffix(line, " images --output json"):
		return json.NewEncoder(cmd.Stdout).Encode(object{"images": n.images})
	case strings.HasSuffix(line, " ps --output json"):
		fmt.Fprintln(cmd.Stdout, "{}")
	case line == "kluster-containerd":
		return n.importImages(input)
	}
	return nil
}

// importImages records the blobs and images of an archive.
func (n *simNode) importImages(archive []byte) error {
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := r.Next()
		if err != nil {
			return apicall.Ignore(err, func(err error) bool { return errors.Is(err, io.EOF) })
		}
		if hex, ok := strings.CutPrefix(header.Name, "blobs/sha256/"); ok {
			n.blobs += "blob sha256:" + hex + "\n"
		}
		var manifest tarball.Manifest
		if header.Name == "manifest.json" {
			if err := json.NewDecoder(r).Decode(&manifest); err != nil {
				return err
			}
		}
		for _, img := range manifest {
			n.images = append(n.images, object{"id": path.Base(img.Config), "repoTags": img.RepoTags})
		}
	}
}

func listsImages(args []string) bool {
	return slices.ContainsFunc(cri.Names(), func(name string) bool {
		r, err := cri.Get(name)
		return err == nil && slices.Equal(args, r.InventoryCommand)
	})
}

// runAgent simulates kluster-node.
func (s *simulation) runAgent(n *simNode, args []string, input []byte, out io.Writer) error {
	switch line := strings.Join(args, " "); {
	case line == "await bootstrap":
		return s.bootstrap(n)
	case strings.HasPrefix(line, "api-servers "):
		return s.changeNodeConf(n, func(conf *nodespec.Node) { conf.APIServers = args[1:] })
	case line == "fault start":
		var order faultspec.Order
		if err := json.Unmarshal(input, &order); err != nil || !order.Lasts() {
			return err
		}
		n.faults[order.ID] = order
	case strings.HasPrefix(line, "fault undo "):
		delete(n.faults, args[2])
	case line == "fault list":
		return json.NewEncoder(out).Encode(slices.Collect(maps.Values(n.faults)))
	case line == "fault addresses":
		fmt.Fprintln(out, `["192.0.2.1"]`)
	}
	return nil
}

func (s *simulation) nodeConf(n *simNode) (conf nodespec.Node, err error) {
	data, err := s.engine.ReadFile(n.ID, nodespec.NodeFile)
	if err == nil {
		err = json.Unmarshal(data, &conf)
	}
	return conf, err
}

func (s *simulation) changeNodeConf(n *simNode, change func(*nodespec.Node)) error {
	conf, err := s.nodeConf(n)
	if err != nil {
		return err
	}
	change(&conf)
	return s.engine.WriteFile(n.ID, nodespec.NodeFile, encode.JSON(conf))
}

// bootstrap simulates kubeadm on a control plane. It adds the node to etcd, uploads the kubeadm
// configuration and writes admin.conf.
func (s *simulation) bootstrap(n *simNode) error {
	n.etcdID = uint64(crc32.ChecksumIEEE([]byte(n.ID)))
	// Ignore errors, because a node that is added after cluster creation has neither file.
	config, _ := s.engine.ReadFile(n.ID, "/etc/kluster/kubeadm.yaml")
	ca, _ := s.engine.ReadFile(n.ID, pki.Dir+"/ca.crt")
	for doc := range strings.SplitSeq(string(config), "---\n") {
		switch api := s.api(n.Node); {
		case strings.Contains(doc, "kind: ClusterConfiguration"):
			api.addConfigMap("kubeadm-config", "ClusterConfiguration", doc)
		case strings.Contains(doc, "kind: KubeletConfiguration"):
			api.addConfigMap("kubelet-config", "kubelet", doc)
		}
	}
	conf, err := kubeconfig.Render(kubeconfig.Entry{Name: "admin", Server: "https://" + n.Name, CA: ca})
	if err != nil {
		return err
	}
	return s.engine.WriteFile(n.ID, cluster.AdminConf, conf)
}

// etcdMembers returns the etcd members of n's cluster, including those whose container was removed.
func (s *simulation) etcdMembers(n *simNode) (members []*simNode) {
	for _, id := range slices.Sorted(maps.Keys(s.nodes)) {
		if m := s.nodes[id]; m.etcdID != 0 && m.Labels[nodespec.LabelCreation] == n.Labels[nodespec.LabelCreation] {
			members = append(members, m)
		}
	}
	return members
}

// answer simulates the agent's replies. Only those from etcd have content.
func (s *simulation) answer(n *simNode, input []byte, out io.Writer) error {
	var request agentapi.Request
	if err := json.Unmarshal(input, &request); err != nil {
		return err
	}
	if use := clustertest.ArgsOf(request, agentapi.StepUseRuntime); use != nil {
		n.runtime = use.Runtime
	}
	if clustertest.HasStep(request, agentapi.StepRestoreRuntime) {
		n.runtime = ""
	}
	if record := clustertest.ArgsOf(request, agentapi.StepRecordRuntime); record != nil {
		err := s.changeNodeConf(n, func(conf *nodespec.Node) { conf.Runtime, conf.OCIRuntime = record.Runtime, record.OCIRuntime })
		if err != nil {
			return err
		}
	}

	var reply agentapi.Reply
	if call := clustertest.ArgsOf(request, agentapi.StepEtcd); call != nil {
		reply = s.answerEtcd(n, *call)
	}
	return json.NewEncoder(out).Encode(reply)
}

func (s *simulation) answerEtcd(n *simNode, request agentapi.Etcd) agentapi.Reply {
	running := slices.ContainsFunc(s.containers(nil), func(c provider.Node) bool {
		return c.State == provider.StateRunning && slices.Contains(c.Addrs, request.At)
	})
	if request.At.IsValid() && !running {
		return agentapi.Reply{Error: "connection refused"}
	}
	var list []agentapi.EtcdMember
	for _, m := range s.etcdMembers(n) {
		if request.Action == agentapi.EtcdRemove && request.Member == m.etcdID {
			m.etcdID = 0
			continue
		}
		peer := "https://" + netip.AddrPortFrom(m.Addrs[0], 2380).String()
		list = append(list, agentapi.EtcdMember{ID: m.etcdID, Name: m.Name, PeerURLs: []string{peer}})
	}
	return agentapi.Reply{Etcd: agentapi.EtcdReply{Members: list}}
}
