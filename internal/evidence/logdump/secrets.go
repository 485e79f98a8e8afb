package logdump

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// unhidden starts the warning about Secrets that could not be read.
const unhidden = "Secrets, whose values may therefore be in the files"

const (
	// firstSecretsTimeout is short, because the nodes wait for it, and the Secrets are read again at the end.
	firstSecretsTimeout = 5 * time.Second
	secretsPerPage      = 500
)

// Redactor returns the redactor for quoting a cluster's output. It uses o.API, o.Provider and o.Machines.
// If the Secrets cannot be listed, it returns an error and a redactor that lacks them.
func Redactor(ctx context.Context, o Options) (*redact.Redactor, error) {
	ctx = klog.NewContext(ctx, klog.Logger{}) // as in gather
	var k known
	err := k.readExisting(ctx, o, o.API != nil)
	_ = k.readDeleted(ctx, o) // they may be encrypted, which must not withhold all output
	if err == nil {
		k.readPods(ctx, o)
	}
	return redact.New(k.secrets, k.names), err
}

// hideSecrets keeps the values of the existing and the deleted Secrets of all namespaces out of the export.
func hideSecrets(ctx context.Context, e *export, askAPI bool) error {
	k := &e.known
	e.Secrets.addTo(k)
	listErr := k.readExisting(ctx, e.Options, askAPI)
	historyErr := k.readDeleted(ctx, e.Options)
	if listErr == nil && !e.api.HasAllPods {
		k.readPods(ctx, e.Options)
	}
	k.addPods(e.api.Pods)
	for _, o := range e.api.Objects {
		k.addName(o.Kind, o.Namespace, o.Name)
	}
	return errors.Join(listErr, historyErr, e.out.Use(redact.New(k.secrets, k.names)))
}

// known holds what a redactor needs to know about a cluster.
type known struct {
	secrets []redact.Secret
	names   []string
}

// addName adds an object's name in the forms that causes, events and the timeline use.
func (k *known) addName(kind, namespace, name string) {
	k.names = append(k.names, namespace, name, path.Join(namespace, name))
	k.names = append(k.names, kind+" "+name, strings.ToLower(kind)+"/"+name)
}

func (k *known) addPods(pods []corev1.Pod) {
	for _, pod := range pods {
		k.addName("Pod", pod.Namespace, pod.Name)
		k.names = append(k.names, pod.GenerateName, pod.Spec.NodeName)
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			logDir := fmt.Sprintf("%s_%s_%s/%s", pod.Namespace, pod.Name, pod.UID, c.Name)
			k.names = append(k.names, c.Name, logDir, diagnose.ContainerKey(pod.Namespace, pod.Name, c.Name))
		}
	}
}

// readPods ignores errors, because a redactor that lacks names only hides more.
func (k *known) readPods(ctx context.Context, o Options) {
	if o.API == nil {
		return
	}
	_ = within(ctx, requestTimeout, func(ctx context.Context) error {
		list, err := o.API.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
		if err == nil {
			k.addPods(list.Items)
		}
		return err
	})
}

func (k *known) addSecrets(secrets ...corev1.Secret) {
	for _, secret := range secrets {
		k.addName("Secret", secret.Namespace, secret.Name)
		for key, value := range secret.Data {
			k.secrets = append(k.secrets, redact.Secret{Key: key, Value: string(value)})
		}
	}
}

func (k *known) readExisting(ctx context.Context, o Options, askAPI bool) error {
	if o.API == nil && o.APIError == nil { // the cluster never had an API server
		return nil
	}
	if !askAPI {
		return errors.New("the API server is unavailable")
	}
	next := metav1.ListOptions{Limit: secretsPerPage}
	for {
		err := retry(ctx, requestTimeout, func(ctx context.Context) error {
			list, err := o.API.Client.CoreV1().Secrets("").List(ctx, next)
			if err == nil {
				k.addSecrets(list.Items...)
				next.Continue = list.Continue
			}
			return err
		})
		if err != nil || next.Continue == "" {
			return err
		}
	}
}

func (k *known) readDeleted(ctx context.Context, o Options) error {
	var entries []history.Entry
	var errs []error
	for _, n := range o.Machines {
		if n.Role != string(nodespec.RoleControlPlane) || n.State != provider.StateRunning {
			continue
		}
		errs = append(errs, retry(ctx, commandTimeout, func(ctx context.Context) error {
			found, err := nodehistory.DeletedSecrets(ctx, o.Provider, n.ID)
			entries = append(entries, found...)
			return err
		}))
	}
	var unreadable error
	for _, entry := range entries {
		var secret corev1.Secret
		if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(entry.Deleted.Value, nil, &secret); err != nil {
			unreadable = fmt.Errorf("deleted ones, including %s, are encrypted in etcd", entry.Deleted.Key)
		}
		k.addSecrets(secret)
	}
	return errors.Join(append(errs, unreadable)...)
}
