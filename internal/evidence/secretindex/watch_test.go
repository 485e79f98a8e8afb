package secretindex

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"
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
	return &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: "s", ResourceVersion: resourceVersion},
		Data:       map[string][]byte{"k": []byte(value)},
	}
}

func TestWatcherHidesOldValuesWhileTheAPIIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var outage error
		client, events := secretsAPI(func(string) error { return outage })
		w, err := Watch(t.Context(), client.CoreV1(), "default")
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
		if got := w.Clone().Redactor().Hide(text); got != want {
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
			w, err := Watch(t.Context(), client.CoreV1(), "own")
			defer w.Stop()

			got := string(w.Text([]byte("got listed-value")))
			if got != test.want || (err != nil) != strings.Contains(got, Withheld) {
				t.Errorf("got %q and error %v, want %q, and an error only if it is withheld", got, err, test.want)
			}
		})
	}
}
