package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	kubeletDir = "/var/lib/kubelet/"
	// criSocketAnnotation stores a node's CRI socket when kubeadm does not use
	// instance-config.yaml.
	criSocketAnnotation = "kubeadm.alpha.kubernetes.io/cri-socket"
	// dnsIndex is the offset of the cluster DNS IP in the Service subnet.
	dnsIndex = 10
)

// kubeletFiles renders the files that kubeadm would write to /var/lib/kubelet. A control plane
// kubelet gets no --register-with-taints flag, because kubeadm taints that Node itself.
func (r *renderer) kubeletFiles(reg object, controlPlane bool) []nodespec.File {
	node, conf := child(reg, "nodeRegistration"), headed(kubeletKind, r.expanded)
	var files []nodespec.File
	if r.instanceConfig() {
		socket := str(node, "criSocket")
		conf["containerRuntimeEndpoint"] = socket
		files = append(files, kubeletFile("instance-config.yaml", fmt.Appendf(nil, "containerRuntimeEndpoint: %q\n", socket)))
	}
	return append(files, kubeletFile("config.yaml", encode(conf)), kubeletFile("kubeadm-flags.env", r.flags(node, !controlPlane)))
}

func kubeletFile(name string, data []byte) nodespec.File {
	return nodespec.File{Path: kubeletDir + name, Mode: 0o644, Data: data}
}

func (r *renderer) instanceConfig() bool {
	return gate(r.cluster, gateInstanceConfig, r.release.instanceConfig)
}

// flags renders kubeadm-flags.env: kubeadm's flags in sorted order, followed by the node's
// kubeletExtraArgs, which override them.
func (r *renderer) flags(node object, taints bool) []byte {
	base := slices.Clone(r.release.kubeletArgs)
	own := r.in.Runtimes[str(node, "name")].KubeletArgs
	for _, name := range slices.Sorted(maps.Keys(own)) {
		base = override(base, []arg{{name, own[name]}})
	}
	if !r.instanceConfig() {
		base = append(base, arg{"container-runtime-endpoint", str(node, "criSocket")})
	}
	if r.release.pause != "" {
		repository := cmp.Or(str(r.cluster, "imageRepository"), "registry.k8s.io")
		base = append(base, arg{"pod-infra-container-image", repository + "/pause:" + r.release.pause})
	}
	if text := taintFlag(node["taints"]); taints && text != "" {
		base = append(base, arg{"register-with-taints", text})
	}
	extra, _ := argsOf(node["kubeletExtraArgs"])
	var words []string
	for _, a := range override(base, extra) {
		words = append(words, "--"+a.name+"="+a.value)
	}
	return fmt.Appendf(nil, "KUBELET_KUBEADM_ARGS=%q\n", strings.Join(words, " "))
}

// taintFlag formats taints as "key=value:effect,...".
func taintFlag(v any) string {
	list, _ := v.([]any)
	var out []string
	for _, t := range list {
		o, _ := t.(object)
		s := str(o, "key")
		if value := str(o, "value"); value != "" {
			s += "=" + value
		}
		out = append(out, s+":"+str(o, "effect"))
	}
	return strings.Join(out, ",")
}

// expandKubelet sets r.expanded to the KubeletConfiguration as kubeadm would write it, including
// kubeadm's defaults and zero-valued fields.
func (r *renderer) expandKubelet() error {
	net := child(r.cluster, "networking")
	dns, err := dnsAddress(str(net, "serviceSubnet"))
	if err != nil {
		return err
	}
	pki := cmp.Or(str(r.cluster, "certificatesDir"), "/etc/kubernetes/pki")
	doc := r.release.known(clone(kubeletZero))
	merge(doc, object{
		"authentication": object{
			"anonymous": object{"enabled": false}, "webhook": object{"enabled": true},
			"x509": object{"clientCAFile": pki + "/ca.crt"},
		},
		"authorization": object{"mode": "Webhook"},
		"cgroupDriver":  "systemd", "staticPodPath": "/etc/kubernetes/manifests",
		"clusterDNS": []any{dns.String()}, "clusterDomain": str(net, "dnsDomain"),
		"healthzBindAddress": "127.0.0.1", "healthzPort": 10248,
	})
	merge(doc, clone(r.kubelet))
	doc["rotateCertificates"] = true // kubeadm always enables this
	r.expanded = doc
	return nil
}

// dnsAddress returns the cluster DNS IP in the first Service subnet.
func dnsAddress(subnets string) (netip.Addr, error) {
	first, _, _ := strings.Cut(subnets, ",")
	p, err := netip.ParsePrefix(first)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("invalid service subnet %q: %w", first, err)
	}
	a := p.Masked().Addr()
	for range dnsIndex {
		a = a.Next()
	}
	if !p.Contains(a) {
		return netip.Addr{}, fmt.Errorf("service subnet %s is too small for cluster DNS", p)
	}
	return a, nil
}
