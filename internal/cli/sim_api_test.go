//go:build unix

package cli

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// object is a decoded JSON object.
type object = map[string]any

// simAPI is a simulated API server. It stores objects of any kind by URL path, and immediately
// gives each object the status that its controller would eventually set. It does not support
// watches.
type simAPI map[string]object

// api returns the API server of the cluster that n belongs to. The caller must hold s.mu.
func (s *simulation) api(n provider.Node) simAPI {
	id := n.Labels[nodespec.LabelCreation]
	if s.apis[id] == nil {
		s.apis[id] = simAPI{}
	}
	return s.apis[id]
}

// clients returns real clients whose requests go to RoundTrip instead of the network.
func (s *simulation) clients(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
	entry, err := kubeconfig.Parse(conf)
	if err != nil {
		return nil, nil, err
	}
	config := &rest.Config{Host: entry.Server, Transport: s, QPS: -1, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
	return kubernetes.NewForConfigOrDie(config), dynamic.NewForConfigOrDie(config), nil
}

// RoundTrip routes a request to a simulated API server. It selects the cluster by finding the
// running container that publishes the port in the request's URL.
func (s *simulation) RoundTrip(req *http.Request) (*http.Response, error) {
	all := s.containers(nil)
	i := slices.IndexFunc(all, func(n provider.Node) bool {
		return n.State == provider.StateRunning && slices.ContainsFunc(n.Ports, func(p provider.Port) bool { return strconv.Itoa(p.HostPort) == req.URL.Port() })
	})
	if i < 0 {
		return nil, syscall.ECONNREFUSED
	}
	_, err := s.rules.apply(req.Context(), fmt.Sprintf("api %s: %s %s", all[i].Labels[nodespec.LabelCluster], req.Method, req.URL.Path))
	if req.Context().Err() != nil {
		return nil, req.Context().Err()
	}
	var code int
	var body []byte
	switch {
	case err == nil:
		code, body = s.serveAPI(all[i], req)
	case err.Error() == "budget":
		code = http.StatusTooManyRequests
		body = encode.JSON(apiStatus(code, metav1.StatusReasonTooManyRequests, "the eviction would violate the pod's disruption budget"))
	default:
		code = http.StatusForbidden
		body = encode.JSON(apiStatus(code, metav1.StatusReasonForbidden, err.Error()))
	}
	return &http.Response{
		StatusCode: code, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(body)), Request: req,
	}, nil
}

func apiStatus(code int, reason metav1.StatusReason, message string) object {
	return object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message}
}

// serveAPI handles an API request for the cluster that the container belongs to.
func (s *simulation) serveAPI(container provider.Node, req *http.Request) (code int, response []byte) {
	body := object{}
	if req.Body != nil {
		defer req.Body.Close()
		_ = json.NewDecoder(req.Body).Decode(&body) // most requests have no body
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.containers(provider.Selector{nodespec.LabelCreation: container.Labels[nodespec.LabelCreation]}) {
		s.reportStatus(s.node(n))
	}
	result := s.api(container).handle(req.Method, req.URL, body)
	if code, failed := result["code"].(int); failed {
		return code, encode.JSON(result)
	}
	return http.StatusOK, encode.JSON(result)
}

// reportStatus simulates a node's kubelet, which registers once and then updates its Node and Lease.
func (s *simulation) reportStatus(n *simNode) {
	conf, err := s.nodeConf(n)
	if err != nil || n.State == provider.StateCreated {
		return // not a Kubernetes node, or never started
	}
	api, key := s.api(n.Node), "/api/v1/nodes/"+n.Name
	if !n.registered {
		n.registered = true
		api[key] = object{"apiVersion": "v1", "kind": "Node", "metadata": object{"name": n.Name}, "spec": object{"podCIDRs": []any{"10.244.0.0/24"}}}
	}
	if api[key] == nil {
		return
	}
	if n.State != provider.StateRunning {
		merge(api[key], object{"status": object{"conditions": []any{object{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}}}})
		return
	}
	runtime, err := cri.Get(cmp.Or(n.runtime, conf.Runtime))
	check(err)
	next := time.Now().Add(time.Second) // timestamps have a resolution of one second
	merge(api[key], object{"status": object{
		"conditions": []any{object{"type": "Ready", "status": "True", "lastHeartbeatTime": next.Format(time.RFC3339)}},
		"nodeInfo":   object{"containerRuntimeVersion": runtime.ReportedName + "://1.0", "kubeletVersion": n.Labels[nodespec.LabelKubernetes]},
	}})
	api["/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/"+n.Name] = object{
		"metadata": object{"name": n.Name}, "spec": object{"renewTime": next.Format(metav1.RFC3339Micro)},
	}
}

func (api simAPI) addConfigMap(name, key, value string) {
	api["/api/v1/namespaces/kube-system/configmaps/"+name] = object{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": object{"name": name, "namespace": "kube-system"}, "data": object{key: value},
	}
}

// resourcePath captures the group and version, namespace, resource, name and subresource of a URL.
var resourcePath = regexp.MustCompile(`^(/api/v1|/apis/[^/]+/[^/]+)(/namespaces/[^/]+)?/([^/]+)(/[^/]+)?(/[^/]+)?$`)

func (api simAPI) handle(method string, u *url.URL, body object) object {
	m := resourcePath.FindStringSubmatch(u.Path)
	if m == nil {
		return object{} // discovery and health checks
	}
	key := strings.TrimSuffix(u.Path, m[5])
	switch {
	case u.Query().Has("watch"):
		return apiStatus(http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, "watch is not supported")
	case m[4] == "" && method == http.MethodGet:
		return api.list(m[1], m[2], m[3], u.Query())
	case m[4] == "":
		return api.create(key, body)
	case api[key] == nil && u.Query().Has("force"): // server-side apply
		return api.create(path.Dir(key), body)
	case api[key] == nil:
		return apiStatus(http.StatusNotFound, metav1.StatusReasonNotFound, fmt.Sprintf("%s %q not found", m[3], path.Base(key)))
	case m[5] == "/eviction" && strings.Contains(string(encode.JSON(body)), "dryRun"):
	case m[5] == "/eviction", method == http.MethodDelete:
		defer delete(api, key)
	case method == http.MethodPut, method == http.MethodPatch:
		merge(api[key], body)
	}
	return api[key]
}

func (api simAPI) create(collection string, body object) object {
	o := unstructured.Unstructured{Object: body}
	o.SetName(cmp.Or(o.GetName(), o.GetGenerateName()+strconv.Itoa(len(api))))
	key := collection + "/" + o.GetName()
	if api[key] != nil {
		return apiStatus(http.StatusConflict, metav1.StatusReasonAlreadyExists, key+" already exists")
	}
	o.SetNamespace(strings.TrimPrefix(resourcePath.FindStringSubmatch(key)[2], "/namespaces/"))
	reconcile(o)
	api[key] = body
	return body
}

// reconcile gives a new object its final status. A pod's phase defaults to Succeeded.
func reconcile(o unstructured.Unstructured) {
	switch o.GetKind() {
	case "Pod":
		merge(o.Object, object{"status": object{"phase": cmp.Or(field(o.Object, "status.phase"), "Succeeded")}})
	case "Deployment", "StatefulSet":
		replicas, _, _ := unstructured.NestedFloat64(o.Object, "spec", "replicas")
		replicas = max(replicas, 1)
		o.Object["status"] = object{"updatedReplicas": replicas, "availableReplicas": replicas, "readyReplicas": replicas}
	case "APIService", "CustomResourceDefinition":
		o.Object["status"] = object{"conditions": []any{object{"type": "Available", "status": "True"}, object{"type": "Established", "status": "True"}}}
	case "CertificateSigningRequest":
		text, err := base64.StdEncoding.DecodeString(field(o.Object, "spec.request"))
		check(err)
		block, _ := pem.Decode(text)
		request, err := x509.ParseCertificateRequest(block.Bytes)
		check(err)
		seconds, _, _ := unstructured.NestedFloat64(o.Object, "spec", "expirationSeconds")
		now := time.Now()
		template := &x509.Certificate{Subject: request.Subject, NotBefore: now, NotAfter: now.Add(time.Duration(seconds) * time.Second)}
		o.Object["status"] = object{"certificate": issue(template, request.PublicKey)}
	}
}

// list returns the objects of a resource in one namespace, or in all if namespace is empty.
func (api simAPI) list(group, namespace, resource string, query url.Values) object {
	byLabel, err := labels.Parse(query.Get("labelSelector"))
	check(err)
	byField, err := fields.ParseSelector(query.Get("fieldSelector"))
	check(err)
	items := []object{}
	for _, key := range slices.Sorted(maps.Keys(api)) {
		m, o := resourcePath.FindStringSubmatch(key), unstructured.Unstructured{Object: api[key]}
		values := fields.Set{}
		for _, r := range byField.Requirements() {
			values[r.Field] = field(o.Object, r.Field)
		}
		if m[1] == group && m[3] == resource && cmp.Or(namespace, m[2]) == m[2] && byLabel.Matches(labels.Set(o.GetLabels())) && byField.Matches(values) {
			items = append(items, o.Object)
		}
	}
	version, kind := strings.TrimPrefix(strings.TrimPrefix(group, "/api/"), "/apis/"), ""
	for known := range scheme.Scheme.AllKnownTypes() {
		if known.GroupVersion().String() == version && apicall.ResourceOf(known).Resource == resource {
			kind = known.Kind
		}
	}
	return object{"apiVersion": version, "kind": kind + "List", "items": items}
}

// field returns the string at a path such as "metadata.name", or "" if there is none.
func field(o object, dotted string) string {
	value, _, _ := unstructured.NestedString(o, strings.Split(dotted, ".")...)
	return value
}

// merge applies a JSON merge patch.
func merge(target, patch object) {
	for key, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(target, key)
		case object:
			if _, ok := target[key].(object); !ok {
				target[key] = object{}
			}
			merge(target[key].(object), value)
		default:
			target[key] = value
		}
	}
}
