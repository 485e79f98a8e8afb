package prepare

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

const (
	applyRetryInterval = time.Second
	// settleTime is how long a ready workload may take to register its CRDs or serve its webhook.
	settleTime = 30 * time.Second
)

// tooEarly matches kubectl errors caused by an unready dependency, such as a webhook or CRD.
var tooEarly = regexp.MustCompile(`failed calling webhook|no matches for kind|could not find the requested resource|` +
	`unable to handle the request|error looking up service account`)

// apply applies objects in order, retrying those rejected because a dependency is not ready. It
// fails if they are still rejected after all the other objects have been ready for settleTime.
func (r *run) apply(ctx context.Context, objects []object) error {
	rejected, err := r.kubectlApply(ctx, objects)
	for deadline := time.Now().Add(settleTime); err != nil; {
		accepted := xslices.Filter(objects, func(o object) bool { return !slices.Contains(rejected, o) })
		if !tooEarly.MatchString(err.Error()) || time.Now().After(deadline) {
			return err
		}
		r.step.Detail("retrying " + rejected[0].String())
		pending := unready(ctx, accepted, r.stateOf)
		if len(pending) > 0 {
			deadline = time.Now().Add(settleTime)
		}
		if slices.ContainsFunc(pending, state.hasFailed) || !wait.For(ctx, applyRetryInterval) {
			return errors.Join(err, r.explain(ctx, accepted, r.stateOf))
		}
		// If ctx ends during the retry, keep the previous error, which says why the apply failed.
		if still, again := r.kubectlApply(ctx, rejected); again == nil || ctx.Err() == nil {
			rejected, err = still, again
		}
	}
	return nil
}

// kubectlApply applies objects once. On failure, it returns at least one rejected object.
//
// Large CRDs exceed the size limit of client-side apply's annotation. Server-side apply rejects other
// objects that work by hand, such as a container that names a variable twice. So it tries both.
func (r *run) kubectlApply(ctx context.Context, objects []object) (rejected []object, err error) {
	rejected, err = r.kubectlApplyWith(ctx, objects, "--server-side", "--force-conflicts")
	if err == nil || ctx.Err() != nil {
		return rejected, err
	}
	return r.kubectlApplyWith(ctx, rejected)
}

func (r *run) kubectlApplyWith(ctx context.Context, objects []object, flags ...string) (rejected []object, err error) {
	var in, out, stderr bytes.Buffer
	for _, o := range objects {
		in.Write(encode.JSON(o.content.Object))
	}
	err = r.controlPlane().Exec(ctx, provider.Command{
		Args:  append([]string{"kubectl", "--kubeconfig", cluster.AdminConf, "apply", "-o", "name", "-f", "-"}, flags...),
		Stdin: &in, Stdout: &out, Stderr: &stderr,
	})
	message := strings.TrimSpace(stderr.String())
	if err == nil {
		for warning := range strings.Lines(message) {
			r.step.Note("%s", strings.TrimSpace(warning))
		}
		return nil, nil
	}
	if rejected = notListed(objects, out.String()); len(rejected) == 0 {
		rejected = objects
	}
	what := rejected[0].String()
	if len(rejected) > 1 {
		what += fmt.Sprintf(" and %d more", len(rejected)-1)
	}
	if _, ran := errors.AsType[*provider.ExecError](err); ran {
		err = errors.New(cmp.Or(message, err.Error()))
	}
	return rejected, fmt.Errorf("applying %s: %w", what, err)
}

// notListed returns the objects that are missing from the output of "kubectl apply -o name". That
// output has no namespaces, so the result may include same-named objects from other namespaces.
func notListed(objects []object, output string) []object {
	name := func(o object) string { return strings.ToLower(o.groupKind()) + "/" + o.content.GetName() }
	missing := map[string]int{}
	for _, o := range objects {
		missing[name(o)]++
	}
	for line := range strings.Lines(output) {
		missing[strings.TrimSpace(line)]--
	}
	return xslices.Filter(objects, func(o object) bool { return missing[name(o)] > 0 })
}
