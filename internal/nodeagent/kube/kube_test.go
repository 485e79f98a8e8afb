package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

func object(name, addr string, ranges ...string) *corev1.Node {
	return &corev1.Node{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Node"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       corev1.NodeSpec{PodCIDRs: ranges},
		Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
			{Type: corev1.NodeHostName, Address: name},
			{Type: corev1.NodeInternalIP, Address: addr},
		}},
	}
}

// apiServer starts a fake API server that rejects the first list request and answers the second.
// Each watch request streams the events from the next of the given channels.
func apiServer(t *testing.T, watches ...chan metav1.WatchEvent) *httptest.Server {
	t.Helper()
	lists := 0
	served := make(chan chan metav1.WatchEvent, len(watches))
	for _, w := range watches {
		served <- w
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path != "/api/v1/nodes" || r.URL.Query().Get("sendInitialEvents") == "true" {
			http.Error(w, "not in this test", http.StatusUnprocessableEntity)
			return
		}
		encode := json.NewEncoder(w)
		if r.URL.Query().Get("watch") != "true" {
			if lists++; lists == 1 {
				w.WriteHeader(http.StatusForbidden)
				_ = encode.Encode(metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonForbidden, Code: http.StatusForbidden})
				return
			}
			_ = encode.Encode(corev1.NodeList{
				TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}, Items: []corev1.Node{*object("a", "172.30.0.2")},
			})
			return
		}
		flush := http.NewResponseController(w).Flush
		_ = flush()
		var events chan metav1.WatchEvent
		select {
		case events = <-served:
		case <-r.Context().Done():
			return
		}
		for e := range events {
			_ = encode.Encode(e)
			_ = flush()
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func event(t *testing.T, kind string, obj any) metav1.WatchEvent {
	t.Helper()
	raw, err := json.Marshal(obj)
	if err != nil {
		t.Error(err)
	}
	e := metav1.WatchEvent{Type: kind}
	e.Object.Raw = raw
	return e
}

// names strips a Node down to its name and its spec, which holds the pod CIDRs.
func names(o any) (any, error) {
	n := o.(*corev1.Node)
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name}, Spec: n.Spec}, nil
}

func TestFollow(t *testing.T) {
	first, second := make(chan metav1.WatchEvent), make(chan metav1.WatchEvent)
	server := apiServer(t, first, second)
	config := filepath.Join(t.TempDir(), "kubelet.conf")
	text := fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","current-context":"a","contexts":[{"name":"a","context":{"cluster":"a"}}],"clusters":[{"name":"a","cluster":{"server":%q}}]}`, server.URL)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	client, err := Client(t.Context(), config, corev1.SchemeGroupVersion, log)
	if err != nil {
		t.Fatal(err)
	}
	wake := make(chan struct{}, 1)
	nodes := Follow[*corev1.Node](t.Context(), cache.NewListWatchFromClient(client, "nodes", "", fields.Everything()), names, wake, log)
	want := func(want ...string) {
		t.Helper()
		select {
		case <-wake:
		case <-time.After(10 * time.Second):
			t.Fatal("nothing is heard")
		}
		all, listed := nodes.All()
		var got []string
		for _, n := range all {
			got = append(got, n.Name+fmt.Sprint(n.Spec.PodCIDRs))
		}
		if diff := cmp.Diff(want, got); diff != "" || !listed {
			t.Error(listed, diff)
		}
	}
	if _, listed := nodes.All(); listed {
		t.Error("all is known before anything was heard")
	}
	want("a[]")                                              // the first list was rejected
	first <- event(t, "MODIFIED", object("a", "172.30.0.2")) // a heartbeat: nothing new
	first <- event(t, "MODIFIED", object("a", "172.30.0.2", "10.244.0.0/24"))
	want("a[10.244.0.0/24]")
	first <- event(t, "DELETED", object("a", "172.30.0.2"))
	want()
	first <- event(t, "ERROR", metav1.Status{Status: metav1.StatusFailure, Code: http.StatusGone, Reason: metav1.StatusReasonExpired})
	close(first)
	want("a[]") // listed again
	second <- event(t, "MODIFIED", object("a", "172.30.0.2", "10.244.1.0/24"))
	want("a[10.244.1.0/24]")
	nodes.Stop()
	close(second)
}

func TestClientWaitsAsLongAsItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Client(ctx, filepath.Join(t.TempDir(), "kubelet.conf"), corev1.SchemeGroupVersion, slog.New(slog.DiscardHandler)); err == nil {
		t.Error("connected to nothing")
	}
}

// Follow must back off even if each failing request is slow, as on an overloaded host.
func TestFollowBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries atomic.Int32
		source := &cache.ListWatch{
			ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
				tries.Add(1)
				time.Sleep(2 * time.Second)
				return nil, errors.New("not yet")
			},
			WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) {
				return nil, errors.New("not yet")
			},
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		nodes := Follow[*corev1.Node](ctx, source, func(o any) (any, error) { return o, nil }, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		<-ctx.Done()
		nodes.Stop()
		time.Sleep(2 * time.Second) // client-go leaves its last try alone
		if n := tries.Load(); n < 100 || n > 1200 {
			t.Errorf("%d tries in an hour", n)
		}
	})
}
