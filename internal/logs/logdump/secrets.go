package logdump

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/logs/history"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/provider"
)

// unhidden starts the warning about Secrets that could not be read.
const unhidden = "Secrets, whose values may therefore be in the files"

const (
	// firstSecretsTimeout is short, because the nodes wait for it, and the Secrets are read again at the end.
	firstSecretsTimeout = 5 * time.Second
	secretsPerPage      = 500
)

// hideSecrets keeps the values of the existing and the deleted Secrets of all namespaces out of the export.
func hideSecrets(ctx context.Context, e *export, askAPI bool) error {
	var existing []corev1.Secret
	var listErr error
	if askAPI {
		existing, listErr = listSecrets(ctx, e)
	} else if e.API != nil || e.APIError != nil {
		listErr = errors.New("the API server is unavailable")
	}
	deleted, historyErr := deletedSecrets(ctx, e)
	var values []string
	for _, secret := range append(existing, deleted...) {
		if secret.Type == corev1.SecretTypeServiceAccountToken {
			delete(secret.Data, corev1.ServiceAccountNamespaceKey) // Kubernetes copied it from the metadata
		}
		for _, value := range secret.Data {
			values = append(values, string(value))
		}
	}
	return errors.Join(listErr, historyErr, e.out.Hide(values))
}

func listSecrets(ctx context.Context, e *export) ([]corev1.Secret, error) {
	var all []corev1.Secret
	next := metav1.ListOptions{Limit: secretsPerPage}
	for {
		err := retry(ctx, requestTimeout, func(ctx context.Context) error {
			list, err := e.API.Client.CoreV1().Secrets("").List(ctx, next)
			if err == nil {
				all, next.Continue = append(all, list.Items...), list.Continue
			}
			return err
		})
		if err != nil || next.Continue == "" {
			return all, err
		}
	}
}

func deletedSecrets(ctx context.Context, e *export) ([]corev1.Secret, error) {
	var entries []history.Entry
	var errs []error
	for _, n := range e.nodes {
		if n.Role != string(nodespec.RoleControlPlane) || n.State != provider.StateRunning {
			continue
		}
		errs = append(errs, retry(ctx, commandTimeout, func(ctx context.Context) error {
			found, err := nodehistory.DeletedSecrets(ctx, e.Provider, n.ID)
			entries = append(entries, found...)
			return err
		}))
	}
	var all []corev1.Secret
	var unreadable error
	for _, entry := range entries {
		var secret corev1.Secret
		if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(entry.Deleted.Value, nil, &secret); err != nil {
			unreadable = fmt.Errorf("deleted ones, including %s, are encrypted in etcd", entry.Deleted.Key)
		}
		all = append(all, secret)
	}
	return all, errors.Join(append(errs, unreadable)...)
}
