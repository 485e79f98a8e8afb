package kubeadm_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// page is the document that lists the differences from kubeadm. No other differences are allowed.
const page = "../../docs/differences.md"

// allowance is a permitted difference. In entries whose key matches, the comparison ignores the
// matches of the text pattern, or the whole entry if text is nil.
type allowance struct {
	row       string // the first cell of the table row that documents the difference
	key, text *regexp.Regexp
}

func entries(row, key string) allowance { return allowance{row: row, key: regexp.MustCompile(key)} }

func words(row, key, text string) allowance {
	return allowance{row, regexp.MustCompile(key), regexp.MustCompile(text)}
}

func lines(row, key, text string) allowance { return words(row, key, `(?m)^.*(`+text+`).*\n`) }

const (
	staticPods    = `/etc/kubernetes/manifests/|^configmap kube-system/kubeadm-config$`
	kubeletConfig = `/var/lib/kubelet/config.yaml$|^configmap kube-system/kubelet-config$`
)

var allowances = []allowance{
	lines("key type", `kubeadm-config$`, `encryptionAlgorithm`),
	words("key type", `/etc/kubernetes/([\w-]+\.conf|pki/.*(crt|(ca|client|server|peer)\.key))$|^configmap `, `ECDSA P-256|RSA 2048|(RSA|EC) PRIVATE KEY`),
	lines("kubelet serving certificates", `/var/lib/kubelet/pki/kubelet\.(crt|key)$`, `CERTIFICATE of |PRIVATE KEY`),
	lines("controller manager QPS", staticPods, `kube-api-(qps|burst)`),
	lines("startup probes", staticPods, `startupProbe\.failureThreshold`),
	lines("CoreDNS readiness probe", `^deployment kube-system/coredns$`, `readinessProbe\.periodSeconds`),
	lines("audit log", staticPods, `audit-(log|policy)|kluster-(audit|policies)`),
	lines("profiling", staticPods+`|`+kubeletConfig, `profiling|enableProfilingHandler`),

	lines("OOM scores", kubeletConfig, `oomScoreAdj`),
	lines("addresses", `kubeadm-config$`, `certSANs`),
	words("addresses", `pki/apiserver.crt$`, ` localhost| CLUSTER-lb|127\.0\.0\.1 `),
	words("addresses", `kubeadm-flags.env$`, `--node-ip=[\w-]+`),
	lines("addresses", `^node `, `provided-node-ip`),
	lines("parallel bootstrap", `manifests/etcd.yaml$`, `--initial-cluster(-state|-token)?=`),
	words("parallel bootstrap", `^control-plane-[23] /etc/kubernetes/pki/sa.pub$`, `^mode 0(600|644)`),
	words("parallel bootstrap", `kubelet-client-DATE.pem$`, `ECDSA P-256, usage [15]|RSA 2048, usage 5|(RSA|EC) PRIVATE KEY`),
	lines("parallel bootstrap", `^configmap kube-public/cluster-info$`, `jws-kubeconfig-`),
	entries("parallel bootstrap", `^role(binding)? kube-system/kubeadm:kubeadm-certs$`),
	lines("kube-proxy mode", `^configmap kube-system/kube-proxy$`, `\.mode: `),
	entries("pod network", `^(cluster)?role(binding)? .*kluster:`),
	entries("default StorageClass", `^\w+ (local-path-storage/.*|.*local-path.*)$`),
	lines("RuntimeClasses", `^node `, `oci\.kluster\.dev/`),
}

// tuningHeading is the heading of the section that lists the settings --kubeadm-defaults disables.
const tuningHeading = "## Tuning"

// documented returns the allowances that apply to a cluster. It fails if an allowance is not listed
// in docs/differences.md.
func documented(all []allowance, tuned bool) ([]allowance, error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return nil, err
	}
	isTuning, section := map[string]bool{}, ""
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "## ") {
			section = strings.TrimSpace(line)
		} else if cells := strings.Split(line, "|"); len(cells) > 2 {
			isTuning[strings.TrimSpace(cells[1])] = section == tuningHeading
		}
	}
	var out []allowance
	for _, a := range all {
		tuning, listed := isTuning[a.row]
		if !listed {
			return nil, fmt.Errorf("%s has no row %q", page, a.row)
		}
		if tuned || !tuning {
			out = append(out, a)
		}
	}
	return out, nil
}
