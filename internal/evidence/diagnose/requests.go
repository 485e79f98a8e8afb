package diagnose

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
)

// Request is an event of the API server's audit log.
type Request struct {
	AuditID                string
	Verb                   string
	RequestURI             string
	User, ImpersonatedUser struct{ Username string }
	ObjectRef              struct{ APIGroup, Resource, Subresource, Namespace, Name string }
	ResponseStatus         struct {
		Code    int
		Message string
	}
	StageTimestamp time.Time
	Annotations    map[string]string

	file string
}

// ParseRequests returns the requests in an exported audit log.
func ParseRequests(file string, text []byte) []Request {
	var requests []Request
	for line := range bytes.Lines(text) {
		r := Request{file: file}
		if json.Unmarshal(line, &r) == nil {
			requests = append(requests, r)
		}
	}
	return requests
}

func (r Request) user() string { return cmp.Or(r.ImpersonatedUser.Username, r.User.Username) }

func (r Request) isForbiddenByRBAC() bool {
	return r.Annotations["authorization.k8s.io/decision"] == "forbid"
}

// isDenied reports whether RBAC, an admission plugin, a webhook or validation refused a request.
// Kubernetes' own components are refused routinely, and report it in events if it matters.
func (r Request) isDenied() bool {
	code := r.ResponseStatus.Code
	switch {
	case code < http.StatusBadRequest:
		return false
	case containsAny(r.ResponseStatus.Message, "admission webhook", "calling webhook", "conversion webhook", "denied request"):
		return true
	}
	return (code == http.StatusForbidden || code == http.StatusUnprocessableEntity) && !r.isFromKubernetes()
}

func (r Request) isFromKubernetes() bool {
	account, isAccount := strings.CutPrefix(r.user(), "system:serviceaccount:")
	if isAccount {
		return strings.HasPrefix(account, "kube-system:") && !r.isForbiddenByRBAC()
	}
	return strings.HasPrefix(r.user(), "system:")
}

// isRetryOf reports whether r is a later request that is known to be the same as a denied one. RBAC
// looks at no content, and an object is created only once.
func (r Request) isRetryOf(denied Request) bool {
	if r.user() != denied.user() || r.Verb != denied.Verb || r.path() != denied.path() || r.StageTimestamp.Before(denied.StageTimestamp) {
		return false
	}
	return denied.isForbiddenByRBAC() || r.Verb == "create" && r.ObjectRef.Name == denied.ObjectRef.Name
}

func (r Request) path() string {
	path, _, _ := strings.Cut(r.RequestURI, "?")
	return path
}

func (r Request) String() string { return r.describe([]string{r.ObjectRef.Namespace}) }

// describe describes a request that was denied in one or more namespaces.
func (r Request) describe(namespaces []string) string {
	ref := r.ObjectRef
	what := cmp.Or(path.Join(strings.TrimSuffix(ref.Resource+"."+ref.APIGroup, "."), ref.Subresource), r.path())
	if ref.Namespace != "" && ref.Resource != "namespaces" {
		what += " in " + listNamespaces(namespaces)
	}
	if r.isForbiddenByRBAC() {
		return fmt.Sprintf("RBAC has forbidden %s to %s %s", r.user(), r.Verb, what)
	}
	return fmt.Sprintf("%s could not %s %s: %s", r.user(), r.Verb, what, quote(r.ResponseStatus.Message))
}

func listNamespaces(names []string) string {
	if len(names) == 1 {
		return "namespace " + names[0]
	}
	return "namespaces " + status.Few(names, 3)
}

// denied returns the requests of the test that were refused for good.
func (v *view) denied() []Request {
	succeeded := map[string][]Request{}
	for _, r := range v.Requests {
		if r.ResponseStatus.Code < http.StatusBadRequest {
			succeeded[r.path()] = append(succeeded[r.path()], r)
		}
	}
	var denied []Request
	for _, r := range v.Requests {
		at := r.StageTimestamp
		if !r.isDenied() || at.Before(v.Since) || !v.counts(at) || isRace(r.ResponseStatus.Message) {
			continue
		}
		if v.isTeardown(r.ObjectRef.Namespace+" "+r.user()+" "+r.ResponseStatus.Message, at) {
			continue
		}
		if !slices.ContainsFunc(succeeded[r.path()], func(later Request) bool { return later.isRetryOf(r) }) {
			denied = append(denied, r)
		}
	}
	return denied
}

// denials returns one cause for each kind of denied request. It names the namespace with the most first.
func (v *view) denials() []Cause {
	groups := map[string]map[string][]Request{} // by shape and namespace
	for _, r := range v.denied() {
		namespace := r.ObjectRef.Namespace
		key := shape(r.String(), namespace)
		if groups[key] == nil {
			groups[key] = map[string][]Request{}
		}
		groups[key][namespace] = append(groups[key][namespace], r)
	}
	var causes []Cause
	for _, group := range groups {
		namespaces := slices.Sorted(maps.Keys(group))
		slices.SortStableFunc(namespaces, func(a, b string) int { return len(group[b]) - len(group[a]) })
		r := group[namespaces[0]][0]
		c := Cause{
			Kind: KindDenied, Object: r.user(), Text: r.describe(namespaces), Place: Place{File: r.file, Find: r.AuditID},
			tier: v.tierOfUser(r.user()), message: encode.OneLine(r.ResponseStatus.Message),
		}
		for _, requests := range group {
			c.Times += len(requests)
		}
		causes = append(causes, c)
	}
	return causes
}

// tierOfUser returns the tier of the workload that runs as a user, or else testTier.
func (v *view) tierOfUser(user string) tier {
	best := testTier
	for _, pod := range v.Pods {
		if user == "system:serviceaccount:"+pod.Namespace+":"+pod.Spec.ServiceAccountName {
			best = min(best, v.tierOfName(pod.Namespace, pod.Name))
		}
	}
	return best
}
