package faultspec

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Names of the parameters of network faults that can target pods.
const (
	ParamPods     = "pods"
	ParamFromPods = "from-pods"
)

// APIServer is the value of ParamFrom that makes the API server a peer of the target pods.
const APIServer = "apiserver"

var podParams = []Param{
	{Name: ParamPods, Word: "NAMESPACE/PODS", Help: "target pods instead of nodes; PODS is a name or a label selector", Check: checkPods},
	{Name: ParamFromPods, Word: "NAMESPACE/PODS", Help: "pods that are peers of --pods (default: all other pods and the API server)", Check: checkPods},
}

// Pods selects pods in a namespace by name or by labels. With neither, it selects all of them.
type Pods struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Selector  string `json:"selector"`
}

// selectorSigns are the characters that tell a label selector from a pod's name.
const selectorSigns = "=!(,"

// ParsePods parses "NAMESPACE", "NAMESPACE/NAME" or "NAMESPACE/SELECTOR".
func ParsePods(text string) (Pods, error) {
	namespace, rest, _ := strings.Cut(text, "/")
	if len(validation.IsDNS1123Label(namespace)) > 0 {
		return Pods{}, errors.New(`must start with a namespace, as in "default/app=web"`)
	}
	if strings.ContainsAny(rest, selectorSigns) {
		_, err := labels.Parse(rest)
		return Pods{Namespace: namespace, Selector: rest}, err
	}
	if rest != "" && len(validation.IsDNS1123Subdomain(rest)) > 0 {
		return Pods{}, fmt.Errorf("%q is neither a pod name nor a label selector", rest)
	}
	return Pods{Namespace: namespace, Name: rest}, nil
}

// String returns the pods in the form that ParsePods reads.
func (p Pods) String() string { return strings.TrimSuffix(p.Namespace+"/"+p.Name+p.Selector, "/") }

// WithPods returns a copy of s with the parameters for target pods and peer pods. Either may be nil.
func (s Spec) WithPods(targets, peers *Pods) (Spec, error) {
	params := map[string]string{}
	maps.Copy(params, s.Params)
	s.Params = params
	for name, pods := range map[string]*Pods{ParamPods: targets, ParamFromPods: peers} {
		switch {
		case pods == nil:
		case pods.Name != "" && pods.Selector != "":
			return s, usageError(errors.New("select pods by name or by selector, not both"))
		case pods.Selector != "" && !strings.ContainsAny(pods.Selector, selectorSigns):
			return s, usageError(fmt.Errorf("invalid pod selector %q: must compare a label, as in app=web", pods.Selector))
		default:
			params[name] = pods.String()
		}
	}
	return s, nil
}

func checkPods(text string) error {
	_, err := ParsePods(text)
	return err
}

// TargetsPods reports whether the fault's targets are pods instead of nodes.
func (s Spec) TargetsPods() bool {
	_, given := s.Params[ParamPods]
	return given
}

// checkTargets checks that the targets and the peers are either nodes, or pods and the API server.
func (s Spec) checkTargets() error {
	_, hasPeerPods := s.Params[ParamFromPods]
	from := Names(s.Params[ParamFrom])
	switch {
	case !s.TargetsPods() && (hasPeerPods || slices.Contains(from, APIServer)):
		return errors.New("pods and the API server can be peers only if the targets are pods")
	case !s.TargetsPods():
		return s.checkNodes()
	case len(s.Nodes) > 0:
		return errors.New("the targets must be either nodes or pods")
	case from != nil && !slices.Equal(from, []string{APIServer}):
		return fmt.Errorf("%s %q: must be %q if the targets are pods", ParamFrom, s.Params[ParamFrom], APIServer)
	}
	return nil
}
