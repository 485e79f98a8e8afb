package ready

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
)

func TestServicesAreNotAwaitedIfKubeProxyIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := fake.NewSimpleClientset(&appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy", Namespace: metav1.NamespaceSystem}})
		client.PrependReactor("create", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
			return true, nil, errors.New("webhook is down")
		})
		admission := Admission(&cluster.Cluster{Client: client})
		services := Condition{Kind: KindServices, Check: func(context.Context) error { return errors.New("no rules") }}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		caused, remaining := WaitExcept(ctx, status.Discard, Survey(ctx, admission), admission, services)

		if len(caused) > 0 || len(remaining) != 2 || !strings.Contains(remaining.String(), "webhook is down") {
			t.Errorf("got the new problems %q and the old ones %q, want two old ones that name the webhook", caused, remaining)
		}
	})
}
