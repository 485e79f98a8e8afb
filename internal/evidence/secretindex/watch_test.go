package logdump

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/redact"
)

// secretsAPI has one Secret, and refuses to list a namespace if refuse returns an error for it.
func secretsAPI(refuse func(namespace string) error) (*fake.Clientset, *watch.FakeWatcher) {
	client, events := fake.NewClientset(), watch.NewFake()
	client.PrependWatchReactor("secrets", ktesting.DefaultWatchReactor(events, nil))
	client.PrependReactor("list", "secrets", func(action ktesting.Action) (bool, runtime.Object, error) {
		list := &corev1.SecretList{Items: []corev1.Secret{*versionOf("1", "listed-value")}}
		list.ResourceVersion = "1"
		return true, list, refuse(action.GetNamespace())
	})
	return client, events
}

func versionOf(resourceVersion, value string) *corev1.Secret {
	secret := secretOf(value)
	secret.ResourceVersion = resourceVersion
	return secret
}

func TestWatcherHidesOldValuesWhileTheAPIIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var outage error
		client, events := secretsAPI(func(string) error { return outage })
		w, err := WatchSecrets(t.Context(), client.CoreV1(), "default")
		if err != nil {
			t.Fatal(err)
		}
		defer w.Stop()
		events.Modify(versionOf("2", "updated-value"))
		events.Add(versionOf("3", "deleted-value"))
		events.Delete(versionOf("4", "deleted-value"))
		synctest.Wait()
		outage = errors.New("connection refused")
		w.CatchUp(t.Context())

		const text, want = "listed-value, updated-value, deleted-value, other", "(redacted), (redacted), (redacted), other"
		if got := string(w.Text([]byte(text))); got != want {
			t.Errorf("the watcher gives %q, want %q", got, want)
		}
		var export known
		w.addTo(&export)
		if got := redact.New(export.secrets, export.names).Hide(text); got != want {
			t.Errorf("an export gives %q, want %q", got, want)
		}
	})
}

func TestWatcherWithoutAccess(t *testing.T) {
	forbidden := apierrors.NewForbidden(corev1.Resource("secrets"), "", errors.New("no role"))
	for name, test := range map[string]struct {
		everywhere, inOwn error
		want              string
	}{
		"one namespace":  {everywhere: forbidden, want: "got (redacted)"},
		"no namespace":   {everywhere: forbidden, inOwn: forbidden, want: "got listed-value"},
		"a failing list": {everywhere: errors.New("cannot decrypt"), want: Withheld},
	} {
		t.Run(name, func(t *testing.T) {
			client, _ := secretsAPI(func(namespace string) error {
				if namespace == "own" {
					return test.inOwn
				}
				return test.everywhere
			})
			w, err := WatchSecrets(t.Context(), client.CoreV1(), "own")
			defer w.Stop()

			got := string(w.Text([]byte("got listed-value")))
			if got != test.want || (err != nil) != strings.Contains(got, Withheld) {
				t.Errorf("got %q and error %v, want %q, and an error only if it is withheld", got, err, test.want)
			}
		})
	}
}
