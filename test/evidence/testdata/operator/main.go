// Command operator is a small operator that runs a Deployment and a Service for each Widget. A Widget's
// spec.bug selects a planted bug. It logs as controller-runtime does, including the errors that any
// operator gets while a namespace is deleted. With the argument "app", it is the Deployment's server.
package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const (
	account   = "/var/run/secrets/kubernetes.io/serviceaccount/"
	finalizer = "example.com/cleanup"
)

type widget struct {
	Metadata struct {
		Namespace, Name, UID, DeletionTimestamp string
		Finalizers                              []string
	}
	Spec   struct{ Bug string }
	Status struct{ Ready bool }
}

var (
	client    *http.Client
	errExists = errors.New("already exists")
	cache     [][]byte
)

func main() {
	go exitOnSignal()
	if len(os.Args) > 1 {
		app()
	}
	ca, _ := os.ReadFile(account + "ca.crt")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	go func() {
		panic(http.ListenAndServeTLS(":9443", "/tls/tls.crt", "/tls/tls.key", http.HandlerFunc(validate)))
	}()
	for range time.Tick(200 * time.Millisecond) {
		var list struct{ Items []widget }
		if err := call("GET", "/apis/example.com/v1/widgets", "", &list); err != nil {
			logError("Failed to watch", widget{}, err)
		}
		for _, w := range list.Items {
			if err := reconcile(w); err != nil {
				logError("Reconciler error", w, err)
			}
		}
	}
}

func exitOnSignal() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	<-signals
	os.Exit(143)
}

// app starts slowly enough to fail a readiness probe, as real servers do.
func app() {
	for range 40 {
		cache = append(cache, bytes.Repeat([]byte{1}, 1<<20))
	}
	time.Sleep(1500 * time.Millisecond)
	fmt.Println("serving")
	panic(http.ListenAndServe(":8080", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
}

func logError(message string, w widget, err error) {
	fmt.Printf("%s\tERROR\t%s\t{\"controller\": \"widget\", \"namespace\": %q, \"name\": %q, \"error\": %q}\n",
		time.Now().UTC().Format(time.RFC3339), message, w.Metadata.Namespace, w.Metadata.Name, err.Error())
}

func call(method, path, body string, result any) error {
	request, _ := http.NewRequest(method, "https://kubernetes.default.svc"+path, strings.NewReader(body))
	token, _ := os.ReadFile(account + "token")
	request.Header.Set("Authorization", "Bearer "+string(token))
	request.Header.Set("Content-Type", map[string]string{"POST": "application/yaml", "PATCH": "application/merge-patch+json"}[method])
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	var status struct{ Reason, Message string }
	_ = json.Unmarshal(text, &status)
	switch {
	case status.Reason == "AlreadyExists":
		return errExists
	case response.StatusCode >= 400:
		return errors.New(status.Message)
	case result != nil:
		return json.Unmarshal(text, result)
	}
	return nil
}

// children are the objects of a Widget, by the path of their resource.
var children = [][2]string{
	{"/api/v1/namespaces/%s/secrets", `{metadata: {name: credentials}, stringData: {key: planted-secret-value}}`},
	{"/api/v1/namespaces/%s/configmaps", `{metadata: {name: settings}}`},
	{"/api/v1/namespaces/%s/services", `{metadata: {name: app}, spec: {selector: {app: app}, ports: [{name: http, port: 80}]}}`},
	{"/apis/apps/v1/namespaces/%s/deployments", `
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      nodeSelector: {kubernetes.io/os: linux}
      volumes: [{name: settings, configMap: {name: settings}}]
      containers:
      - name: app
        image: widget:dev
        imagePullPolicy: Never
        args: [app]
        env: [{name: KEY, valueFrom: {secretKeyRef: {name: credentials, key: key}}}]
        volumeMounts: [{name: settings, mountPath: /settings}]
        resources: {limits: {memory: 200Mi}}
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}`},
}

// typos are the bugs that replace a text in the children.
var typos = map[string][2]string{
	"secret":   {"secretKeyRef: {name: credentials", "secretKeyRef: {name: credential"},
	"volume":   {"configMap: {name: settings", "configMap: {name: setting"},
	"memory":   {"200Mi", "20Mi"},
	"image":    {"widget:dev", "widget:v2"},
	"service":  {"name: http,", "name: HTTP,"},
	"probe":    {"port: 8080", "port: 8081"},
	"selector": {"os: linux", "os: Linux"},
}

func reconcile(w widget) error {
	self := fmt.Sprintf("/apis/example.com/v1/namespaces/%s/widgets/%s", w.Metadata.Namespace, w.Metadata.Name)
	switch {
	case w.Metadata.DeletionTimestamp != "" && w.Spec.Bug == "finalizer":
		return nil
	case w.Metadata.DeletionTimestamp != "":
		return call("PATCH", self, `{"metadata": {"finalizers": null}}`, nil)
	case len(w.Metadata.Finalizers) == 0:
		return call("PATCH", self, `{"metadata": {"finalizers": ["`+finalizer+`"]}}`, nil)
	case w.Spec.Bug == "panic":
		var seen map[string]bool
		seen[w.Metadata.UID] = true
	}
	for _, child := range children {
		body := child[1]
		if typo, ok := typos[w.Spec.Bug]; ok {
			body = strings.Replace(body, typo[0], typo[1], 1)
		}
		if err := call("POST", fmt.Sprintf(child[0], w.Metadata.Namespace), body, nil); err != nil && !errors.Is(err, errExists) {
			return err
		}
	}
	var deployment struct{ Status struct{ ReadyReplicas int } }
	if err := call("GET", fmt.Sprintf(children[3][0], w.Metadata.Namespace)+"/app", "", &deployment); err != nil {
		return err
	}
	if ready := deployment.Status.ReadyReplicas > 0; ready != w.Status.Ready {
		return call("PATCH", self, fmt.Sprintf(`{"status": {"ready": %t}}`, ready), nil)
	}
	return nil
}

func validate(w http.ResponseWriter, r *http.Request) {
	var review struct {
		Request struct {
			UID    string
			Object widget
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&review)
	fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"uid": %q, "allowed": %t, "status": {"message": "size must be set"}}}`,
		review.Request.UID, review.Request.Object.Spec.Bug != "webhook")
}
