// Package secretindex learns every value that a cluster's Secrets have had, for the redactor of all that
// kluster writes for sharing. It reads the API and the control planes' histories, and can watch the API.
package secretindex

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// Withheld replaces a text while values of Secrets are unknown.
const Withheld = "(left out, because kluster could not read the Secrets whose values it may hold)\n"

const secretsPerPage = 500

// version identifies one state of a Secret.
type version struct {
	// name has the form NAMESPACE/NAME.
	name            string
	resourceVersion string
}

// Index holds the values that a cluster's Secrets have had, and the names of objects, which a redactor
// keeps readable. It is safe for concurrent use.
type Index struct {
	mu     sync.Mutex
	values sets.Set[redact.Secret]
	names  sets.Set[string]
	// redactor is nil if values or names have changed.
	redactor *redact.Redactor

	// hasCurrent is true once any source has given all existing Secrets.
	hasCurrent bool
	listErr    error
	nodesErr   error
	// read has the versions whose values are known, and encrypted those that a history has but kluster cannot decrypt.
	read, encrypted sets.Set[version]
	since           time.Time
}

// New returns an index that knows nothing, and so withholds every text.
func New() *Index {
	return &Index{
		values: sets.New[redact.Secret](), names: sets.New[string](), read: sets.New[version](), encrypted: sets.New[version](),
		listErr: errors.New("the API server is unavailable"),
	}
}

// Empty returns the index of a cluster that has no Secrets. It hides secrets only by their format.
func Empty() *Index {
	x := New()
	x.hasCurrent = true
	return x
}

// Clone returns a copy that learns on its own.
func (x *Index) Clone() *Index {
	x.mu.Lock()
	defer x.mu.Unlock()
	return &Index{
		values: x.values.Clone(), names: x.names.Clone(), read: x.read.Clone(), encrypted: x.encrypted.Clone(),
		hasCurrent: x.hasCurrent, listErr: x.listErr, nodesErr: x.nodesErr, since: x.since,
	}
}

// Err says why some values are unknown, or returns nil. A text that may hold one must then be left out.
func (x *Index) Err() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.nodesErr != nil {
		return x.nodesErr
	}
	if !x.hasCurrent {
		return fmt.Errorf("cannot read the Secrets: %w", x.listErr)
	}

	var names []string
	for v := range x.encrypted.Difference(x.read) {
		names = append(names, v.name)
	}
	if len(names) > 0 {
		return fmt.Errorf("cannot decrypt a value that Secret %s has had", slices.Min(names))
	}
	return nil
}

// Since returns the time before which a node has dropped values at its size limit, or zero.
func (x *Index) Since() time.Time {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.since
}

// Redactor returns a redactor of the values that are known so far.
func (x *Index) Redactor() *redact.Redactor {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.redactor == nil {
		x.redactor = redact.New(x.values.UnsortedList(), slices.Sorted(maps.Keys(x.names)))
	}
	return x.redactor
}

// Text returns a text without secrets, or Withheld if Err is not nil.
func (x *Index) Text(text []byte) []byte {
	if len(text) > 0 && x.Err() != nil {
		return []byte(Withheld)
	}
	return x.Redactor().Text(text)
}

// Quote is Text for a string.
func (x *Index) Quote(text string) string { return string(x.Text([]byte(text))) }

// List adds the existing Secrets. It returns the resourceVersion from which to watch them.
func (x *Index) List(ctx context.Context, api corev1client.SecretInterface) (string, error) {
	next := metav1.ListOptions{Limit: secretsPerPage}
	for {
		list, err := api.List(ctx, next)
		if err != nil {
			x.update(func() { x.listErr = err })
			return "", err
		}
		for i := range list.Items {
			x.add(&list.Items[i])
		}
		if list.Continue == "" {
			x.update(func() { x.hasCurrent = true })
			return list.ResourceVersion, nil
		}
		next.Continue = list.Continue
	}
}

func (x *Index) update(change func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	change()
}

// learn is update for a change that may add values or names.
func (x *Index) learn(change func()) {
	x.update(func() {
		before := len(x.values) + len(x.names)
		change()
		if len(x.values)+len(x.names) > before {
			x.redactor = nil
		}
	})
}

func (x *Index) add(secret *corev1.Secret) {
	x.AddName("Secret", secret.Namespace, secret.Name)
	x.learn(func() {
		x.read.Insert(version{path.Join(secret.Namespace, secret.Name), secret.ResourceVersion})
		for key, value := range secret.Data {
			x.values.Insert(redact.Secret{Key: key, Value: string(value)})
		}
	})
}

// AddName adds an object's name in the forms that causes, events and the timeline use.
func (x *Index) AddName(kind, namespace, name string) {
	x.addNames(namespace, name, path.Join(namespace, name), kind+" "+name, strings.ToLower(kind)+"/"+name)
}

// AddPods adds the names of pods, of their containers and of their logs.
func (x *Index) AddPods(pods []corev1.Pod) {
	for _, pod := range pods {
		x.AddName("Pod", pod.Namespace, pod.Name)
		x.addNames(pod.GenerateName, pod.Spec.NodeName)
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			logDir := fmt.Sprintf("%s_%s_%s/%s", pod.Namespace, pod.Name, pod.UID, c.Name)
			x.addNames(c.Name, logDir, diagnose.ContainerKey(pod.Namespace, pod.Name, c.Name))
		}
	}
}

func (x *Index) addNames(names ...string) { x.learn(func() { x.names.Insert(names...) }) }
