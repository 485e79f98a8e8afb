//go:build unix

package cli

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// simulation is a fake container engine with Kubernetes nodes. script_test.go documents the sim
// commands that control it.
type simulation struct {
	engine *providertest.Provider
	rules  *rules
	binary string   // the kluster executable
	images sync.Map // references of the images that were added

	mu    sync.Mutex
	nodes map[string]*simNode // by container ID
	apis  map[string]simAPI   // by the cluster's creation ID
}

func newSimulation(binary string) *simulation {
	s := &simulation{engine: providertest.New(), rules: newRules(), binary: binary, nodes: map[string]*simNode{}, apis: map[string]simAPI{}}
	s.engine.HostInfo.Arch, s.engine.HostInfo.SharesKernel = runtime.GOARCH, true
	s.engine.Auth = map[string]provider.Credentials{}
	s.engine.Fail, s.engine.Handle = s.engineCall, s.exec
	s.engine.Boot = func(provider.Node) string { return "booted\n" }
	return s
}

// deps returns the production dependencies, except for those that would use or change the host.
func (s *simulation) deps() command.Deps {
	deps := RealDeps()
	deps.Connect = func(context.Context, string) (provider.Provider, error) {
		if err := s.engineCall("Connect", ""); err != nil {
			return nil, fmt.Errorf("connecting to the container engine: %w", err)
		}
		return s.engine, nil
	}
	deps.Env = func(_ provider.Provider, r status.Reporter) (*cluster.Env, error) { return s.env(r), nil }
	deps.FreeSubnets = func(_, _ []netip.Prefix) ([]netip.Prefix, error) {
		return []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")}, nil
	}
	deps.Reach = func(_ *download.Client, _ context.Context, hosts []string) []error { return make([]error, len(hosts)) }
	deps.IsCutOff = nil
	return deps
}

func (s *simulation) env(r status.Reporter) *cluster.Env {
	env, err := realEnv(s.engine, r)
	check(err)
	env.Binary, env.Clients = s.binary, s.clients
	env.Readyz = func(context.Context, *http.Client, string) error { return nil }
	return env
}

// nodeImageRef matches the references of built node images and captures their Kubernetes version.
var nodeImageRef = regexp.MustCompile(`^` + nodespec.ImageRepository + `:(v.+)-[0-9a-f]{12}$`)

// engineCall runs before every engine operation. A node image is added when it is first looked up,
// so that nothing is ever built.
func (s *simulation) engineCall(op, object string) error {
	if op == "Exec" || op == "Nodes" { // Exec is recorded separately; the simulation calls Nodes itself
		return nil
	}
	if _, err := s.rules.apply(context.Background(), strings.TrimSpace("engine "+op+" "+object)); err != nil {
		return err
	}
	if m := nodeImageRef.FindStringSubmatch(object); op == "Image" && m != nil {
		if _, added := s.images.Load(object); !added {
			return s.addImage(context.Background(), object, m[1])
		}
	}
	return nil
}

// addImage adds an image to the engine. If version is not empty, it is a node image.
func (s *simulation) addImage(ctx context.Context, ref, version string) error {
	img, err := simImage(ref, version, s.engine.HostInfo.Arch)
	if err == nil {
		err = s.engine.LoadImage(ctx, ref, img, nil)
	}
	s.images.Store(ref, true)
	return err
}

func simImage(ref, version, arch string) (v1.Image, error) {
	if version == "" {
		return providertest.Image([]byte(ref), nil)
	}
	m := nodespec.Manifest{Kubernetes: version, Arch: arch, Runtimes: cri.Names(), KubeadmDefaults: true}
	for _, component := range []string{"runc", "crun", "runsc"} {
		m.Components = append(m.Components, nodespec.ComponentRecord{Name: component})
	}
	for _, preloaded := range []string{"pause", "agnhost", "busybox", "local-path-provisioner"} {
		m.Images = append(m.Images, nodespec.ImageRecord{Ref: "registry.example/" + preloaded + ":1"})
	}
	img, err := providertest.Image([]byte(ref), map[string]string{
		nodespec.LabelManifest: string(encode.JSON(m)), nodespec.LabelProtocol: strconv.Itoa(nodespec.Protocol), nodespec.LabelKubernetes: version,
	})
	if err != nil {
		return nil, err
	}
	var booted providertest.File
	booted.Name = clustertest.Booted
	layer, err := providertest.Layer(booted)
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(img, layer)
}

// containers returns the containers that match sel.
func (s *simulation) containers(sel provider.Selector) []provider.Node {
	all, err := s.engine.Nodes(context.Background(), sel)
	check(err)
	return all
}

// simArguments is the minimum number of arguments of each sim command.
var simArguments = map[string]int{
	"calls": 0, "answer": 2, "echo": 1, "fail": 1, "interrupt": 1, "hang": 1, "await": 0, "reset": 0, "stop": 1, "start": 1, "pause": 1,
	"rm": 1, "containers": 0, "write": 3, "read": 2, "cert": 3, "host": 1, "image": 1, "archive": 2, "api": 3,
	"container": 1, "layout": 1, "login": 1, "certinfo": 1,
}

// control runs a sim command. File names are relative to dir.
func (s *simulation) control(ctx context.Context, dir string, args []string, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("usage: sim COMMAND...")
	}
	verb, args := args[0], args[1:]
	if need, known := simArguments[verb]; !known || len(args) < need {
		return fmt.Errorf("unknown command or too few arguments: sim %s %q", verb, args)
	}
	switch verb {
	case "calls":
		for _, call := range s.rules.takeCalls() {
			fmt.Fprintln(out, call)
		}
	case "await":
		return s.rules.await(ctx)
	case "reset":
		s.rules.reset()
	case "stop", "start", "pause", "rm":
		return s.changeContainers(ctx, verb, args)
	case "containers":
		for _, n := range s.containers(nil) {
			fmt.Fprintln(out, n.Name, n.State)
		}
	case "write":
		data, err := os.ReadFile(filepath.Join(dir, args[2]))
		return errors.Join(err, s.engine.WriteFile(args[0], args[1], data))
	case "read":
		data, err := s.engine.ReadFile(args[0], args[1])
		fmt.Fprintf(out, "%s", data)
		return err
	case "cert":
		return s.writeCertificate(args[0], args[1], args[2])
	case "host":
		return json.Unmarshal([]byte(args[0]), &s.engine.HostInfo)
	case "image":
		return s.addImage(ctx, args[0], strings.Join(args[1:], ""))
	case "archive":
		return saveImage(args[0], filepath.Join(dir, args[1]))
	case "layout":
		return saveLayout(filepath.Join(dir, args[0]))
	case "login":
		s.engine.Auth[args[0]] = provider.Credentials{Username: "user", Password: "secret"}
	case "certinfo":
		return printCertificate(filepath.Join(dir, args[0]), out)
	case "container":
		return s.addContainer(ctx, args[0], args[1:])
	case "api":
		return s.sendRequest(dir, args, out)
	default:
		return s.rules.add(verb, args)
	}
	return nil
}

func (s *simulation) changeContainers(ctx context.Context, verb string, names []string) error {
	var errs []error
	for _, name := range names {
		switch verb {
		case "stop":
			errs = append(errs, s.engine.StopNode(ctx, name, 0))
		case "start":
			errs = append(errs, s.engine.UnpauseNode(ctx, name), s.engine.StartNode(ctx, name))
		case "pause":
			errs = append(errs, s.engine.PauseNode(ctx, name))
		case "rm":
			errs = append(errs, s.engine.Stat(ctx, name, "/"), s.engine.Remove(ctx, provider.Selector{nodespec.LabelNode: name}))
		}
	}
	return errors.Join(errs...)
}

func (s *simulation) addContainer(ctx context.Context, name string, labels []string) error {
	spec := provider.NodeSpec{Name: name, Image: "plain:1", Labels: map[string]string{nodespec.LabelNode: name}}
	for _, pair := range labels {
		key, value, _ := strings.Cut(pair, "=")
		spec.Labels[key] = value
	}
	if err := s.addImage(ctx, spec.Image, ""); err != nil {
		return err
	}
	_, err := s.engine.CreateNode(ctx, spec)
	return err
}

func saveLayout(dir string) error {
	img, err := simImage(dir, "", "")
	if err == nil {
		_, err = layout.Write(dir, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: img}))
	}
	return err
}

// printCertificate implements "sim certinfo".
func printCertificate(file string, out io.Writer) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	entry, err := kubeconfig.Parse(text)
	if err != nil {
		return err
	}
	certs, err := cert.ParseCertsPEM(entry.ClientCertificate)
	if err == nil {
		fmt.Fprintln(out, certs[0].Subject, certs[0].NotAfter.Sub(certs[0].NotBefore))
	}
	return err
}

func saveImage(ref, file string) error {
	tag, badTag := name.NewTag(ref)
	img, err := simImage(ref, "", "")
	if err := errors.Join(badTag, err); err != nil {
		return err
	}
	return tarball.WriteToFile(file, tag, img)
}

func (s *simulation) writeCertificate(node, path, lifetime string) error {
	d, err := time.ParseDuration(lifetime)
	if err != nil {
		return err
	}
	return s.engine.WriteFile(node, path, issue(&x509.Certificate{NotAfter: time.Now().Add(d)}, nil))
}

// issue returns a PEM certificate that is not signed by a CA. If no public key is given, it
// generates one.
func issue(template *x509.Certificate, public any) []byte {
	own, key, err := ed25519.GenerateKey(rand.Reader)
	check(err)
	if public == nil {
		public = own
	}
	template.SerialNumber = big.NewInt(1)
	der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{}, public, key)
	check(err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// sendRequest implements "sim api".
func (s *simulation) sendRequest(dir string, args []string, out io.Writer) error {
	machines := s.containers(provider.Selector{nodespec.LabelCluster: args[0]})
	i := slices.IndexFunc(machines, func(n provider.Node) bool { return cluster.Node{Node: n}.IsControlPlane() })
	if i < 0 {
		return fmt.Errorf("cluster %q has no control plane", args[0])
	}
	var body []byte
	if len(args) > 3 {
		text, err := os.ReadFile(filepath.Join(dir, args[3]))
		if err != nil {
			return err
		}
		if body, err = yaml.YAMLToJSON(text); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(context.Background(), args[1], args[2], bytes.NewReader(body))
	if err != nil {
		return err
	}
	code, result := s.serveAPI(machines[i], req)
	fmt.Fprintf(out, "%s\n", result)
	if code >= http.StatusBadRequest {
		return fmt.Errorf("status %d", code)
	}
	return nil
}
