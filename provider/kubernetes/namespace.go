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

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	namespacePrefix = "kluster-"
	// securityLabel lets a namespace have privileged pods.
	securityLabel = "pod-security.kubernetes.io/enforce"
)

// namespaceOf is that of the cluster which labels name; "", for all, if they name none.
func (p *Provider) namespaceOf(labels map[string]string) string {
	cluster := labels[p.opt.ClusterLabel]
	if cluster == "" {
		return metav1.NamespaceAll
	}
	return objectName(namespacePrefix + cluster)
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// objectName is text if that can name a namespace, else something like it that no other text gives.
func objectName(text string) string {
	if len(validation.IsDNS1123Label(text)) == 0 {
		return text
	}
	return fmt.Sprintf("%.54s-%08x", notInNames.ReplaceAllString(text, "-"), crc32.ChecksumIEEE([]byte(text)))
}

func newNamespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{managedLabel: managedBy, securityLabel: "privileged"}}}
}

// ensureNamespace makes that of a record. It goes with the cluster, so one of somebody else is refused.
func (p *Provider) ensureNamespace(ctx context.Context, r *record) error {
	if r.at.Namespace == "" {
		return provider.Unable("in a host cluster every machine belongs to a cluster")
	}
	want := newNamespace(r.at.Namespace)
	// By these a namespace is found whose create was killed before the first record.
	want.Annotations = map[string]string{p.opt.ClusterLabel: r.Labels[p.opt.ClusterLabel], nodespec.LabelCreation: r.Labels[nodespec.LabelCreation]}
	return until(ctx, func() (bool, error) {
		have, err := p.api.CoreV1().Namespaces().Get(ctx, want.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			have, err = p.api.CoreV1().Namespaces().Create(ctx, want, metav1.CreateOptions{})
		}
		switch {
		case err != nil:
			return false, ignore(err, apierrors.IsAlreadyExists)
		case have.Labels[managedLabel] != managedBy:
			return false, failure.New("the host cluster has a namespace "+want.Name+" that kluster did not make",
				failure.Exit(failure.CodeHost), failure.Hint("choose another --name"))
		}
		return have.DeletionTimestamp == nil, nil
	})
}
