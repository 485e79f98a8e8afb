package runtimeswap

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// secretReader reads each ServiceAccount and pull secret once. Its maps are keyed by NAMESPACE/NAME.
type secretReader struct {
	client   kubernetes.Interface
	accounts map[string][]corev1.LocalObjectReference
	contents map[string][]byte
}

// of returns the pull secrets of a pod. Like the kubelet, it skips those that do not exist.
func (r secretReader) of(ctx context.Context, s subject) (names []string, contents [][]byte, err error) {
	namespace, refs := s.ref.Namespace, s.pod.Spec.ImagePullSecrets
	if len(refs) == 0 && s.pod.UID == "" { // the API server adds them to a pod, but not to a template
		if refs, err = r.ofAccount(ctx, namespace, cmp.Or(s.pod.Spec.ServiceAccountName, "default")); err != nil {
			return nil, nil, err
		}
	}

	for _, ref := range refs {
		content, err := r.content(ctx, namespace, ref.Name)
		if err != nil {
			return nil, nil, err
		}
		if content != nil {
			names = append(names, namespace+"/"+ref.Name)
			contents = append(contents, content)
		}
	}
	return names, contents, nil
}

func (r secretReader) ofAccount(ctx context.Context, namespace, name string) ([]corev1.LocalObjectReference, error) {
	key := namespace + "/" + name
	if refs, isRead := r.accounts[key]; isRead {
		return refs, nil
	}

	err := apicall.Persist(ctx, "reading ServiceAccount "+key, func(ctx context.Context) error {
		account, err := r.client.CoreV1().ServiceAccounts(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return ignoreNotFound(err)
		}
		r.accounts[key] = account.ImagePullSecrets
		return nil
	})
	return r.accounts[key], err
}

func (r secretReader) content(ctx context.Context, namespace, name string) ([]byte, error) {
	key := namespace + "/" + name
	if content, isRead := r.contents[key]; isRead || name == "" {
		return content, nil
	}

	err := apicall.Persist(ctx, "reading Secret "+key, func(ctx context.Context) error {
		secret, err := r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return ignoreNotFound(err)
		}
		r.contents[key] = secret.Data[pullSecretKeys[secret.Type]]
		return nil
	})
	return r.contents[key], err
}

var pullSecretKeys = map[corev1.SecretType]string{
	corev1.SecretTypeDockerConfigJson: corev1.DockerConfigJsonKey,
	corev1.SecretTypeDockercfg:        corev1.DockerConfigKey,
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
