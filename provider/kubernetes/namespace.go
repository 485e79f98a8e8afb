package kubernetes

import (
	"context"
	"fmt"
	"hash/crc32"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	namespacePrefix = "kluster-"
	// securityLabel sets a namespace's Pod Security level.
	securityLabel = "pod-security.kubernetes.io/enforce"
)

// namespaceOf returns the namespace for the cluster label, or NamespaceAll if that label is unset.
func (p *Provider) namespaceOf(labels map[string]string) string {
	cluster := labels[p.opt.ClusterLabel]
	if cluster == "" {
		return metav1.NamespaceAll
	}
	return objectName(namespacePrefix + cluster)
}

var invalidNameChars = regexp.MustCompile(`[^a-z0-9]+`)

// objectName returns text if it is a valid DNS label. Otherwise it returns a sanitized form with a
// checksum suffix to avoid collisions.
func objectName(text string) string {
	if len(validation.IsDNS1123Label(text)) == 0 {
		return text
	}
	return fmt.Sprintf("%.54s-%08x", invalidNameChars.ReplaceAllString(text, "-"), crc32.ChecksumIEEE([]byte(text)))
}

func newNamespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{managedLabel: managedBy, securityLabel: "privileged"}}}
}

// ensureNamespace creates the namespace of r's cluster if needed. It rejects an existing namespace
// that kluster does not manage, because deleting the cluster would also delete that namespace.
func (p *Provider) ensureNamespace(ctx context.Context, r *record) error {
	if r.at.Namespace == "" {
		return provider.Unable("the kubernetes provider does not support containers or networks outside a kluster cluster")
	}
	want := newNamespace(r.at.Namespace)
	// These annotations identify the namespace's cluster, in case kluster is killed while the
	// namespace is still empty.
	want.Annotations = map[string]string{p.opt.ClusterLabel: r.Labels[p.opt.ClusterLabel], nodespec.LabelCreation: r.Labels[nodespec.LabelCreation]}
	return p.awaitNamespace(ctx, want)
}

// awaitNamespace creates a namespace, unless it exists. If it is being deleted, that finishes first.
func (p *Provider) awaitNamespace(ctx context.Context, want *corev1.Namespace) error {
	return wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) {
		have, err := p.api.CoreV1().Namespaces().Get(ctx, want.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			have, err = p.api.CoreV1().Namespaces().Create(ctx, want, metav1.CreateOptions{})
		}
		switch {
		case err != nil:
			return false, apicall.Ignore(err, apierrors.IsAlreadyExists)
		case have.Labels[managedLabel] != managedBy:
			return false, failure.New("namespace "+want.Name+" already exists in the host cluster and is not managed by kluster",
				failure.Exit(failure.CodeHost), failure.Hint("choose a different --name"))
		}
		return have.DeletionTimestamp == nil, nil
	})
}
