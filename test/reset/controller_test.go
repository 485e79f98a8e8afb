package reset_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const controllerName = "widget-controller"

var widgets = schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}

// startController runs an operator until stop is called. Each Widget in namespace base owns a
// ConfigMap with its size, and reports that size in its status.
func (s *subject) startController(ctx context.Context) (stop func()) {
	GinkgoHelper()
	client := must(dynamic.NewForConfig(s.Config)).Resource(widgets).Namespace("base")
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var done sync.WaitGroup
	done.Go(func() {
		harness.Repeat(running, 300*time.Millisecond, func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			list, err := client.List(ctx, metav1.ListOptions{})
			if err != nil {
				return // the next round retries
			}
			for _, w := range list.Items {
				_ = s.reconcile(ctx, client, &w)
			}
		})
	})
	stop = func() {
		cancel()
		done.Wait()
	}
	DeferCleanup(stop)
	Eventually(ctx, func(ctx context.Context) (string, error) {
		w, err := client.Get(ctx, "first", metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		size, _, err := unstructured.NestedString(w.Object, "status", "size")
		return size, err
	}).WithTimeout(time.Minute).Should(Equal("1"))
	return stop
}

func (s *subject) reconcile(ctx context.Context, client dynamic.ResourceInterface, w *unstructured.Unstructured) error {
	number, _, _ := unstructured.NestedInt64(w.Object, "spec", "size")
	size := fmt.Sprint(number)
	configMaps := s.Client.CoreV1().ConfigMaps(w.GetNamespace())
	owned, err := configMaps.Get(ctx, "widget-"+w.GetName(), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		owned = &corev1.ConfigMap{Data: map[string]string{"size": size}}
		owned.Name = "widget-" + w.GetName()
		owned.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(w, w.GroupVersionKind())}
		_, err = configMaps.Create(ctx, owned, metav1.CreateOptions{FieldManager: controllerName})
	case err == nil && owned.Data["size"] != size:
		owned.Data = map[string]string{"size": size}
		_, err = configMaps.Update(ctx, owned, metav1.UpdateOptions{FieldManager: controllerName})
	}
	if reported, _, _ := unstructured.NestedString(w.Object, "status", "size"); err != nil || reported == size {
		return err
	}
	if err := unstructured.SetNestedField(w.Object, size, "status", "size"); err != nil {
		return err
	}
	_, err = client.Update(ctx, w, metav1.UpdateOptions{FieldManager: controllerName})
	return err
}
