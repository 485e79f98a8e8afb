package preflight

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/distribution/reference"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// Free disk space thresholds per node. Specs fail below minDisk and may fail below recommendedDisk.
const (
	gib             = 1 << 30
	minDisk         = 1 * gib
	recommendedDisk = 5 * gib
)

// inotify lists the required inotify limits, which all containers on a host share.
var inotify = []struct {
	sysctl string
	wanted int64
}{
	{"fs.inotify.max_user_instances", 512},
	{"fs.inotify.max_user_watches", 65536},
}

// inspections lists the per-node checks in reporting order.
var inspections = []struct {
	what  string
	check func(e *checker, ctx context.Context, node string) ([]Problem, error)
}{
	{"images", (*checker).images},
	{"inotify limits", (*checker).inotify},
	{"disk", (*checker).disk},
}

// inNodes inspects all ready nodes concurrently and merges identical problems into one.
func (e *checker) inNodes(ctx context.Context) []Problem {
	if e.Exec == nil {
		return nil
	}
	found := make([][]Problem, len(e.nodes))
	var group sync.WaitGroup
	for i, n := range e.nodes {
		if readiness.NodeSaysReady(&n) {
			group.Go(func() { found[i] = e.inspect(ctx, n.Name) })
		}
	}
	group.Wait()
	nodes := map[Problem][]string{}
	for i, n := range e.nodes {
		for _, f := range found[i] {
			nodes[f] = append(nodes[f], n.Name)
		}
	}
	return xslices.Map(xslices.Distinct(slices.Concat(found...)), func(p Problem) Problem {
		return Problem{p.Level, strings.Join(nodes[p], ", ") + ": " + p.What, p.Cause, p.Next}
	})
}

func (e *checker) inspect(ctx context.Context, node string) []Problem {
	limited, cancel := context.WithTimeoutCause(ctx, requestTimeout, fmt.Errorf("no response within %s", requestTimeout))
	defer cancel()
	var all []Problem
	for _, i := range inspections {
		found, err := i.check(e, limited, node)
		if err != nil && ctx.Err() == nil {
			found = []Problem{{Warning, i.what + " could not be checked", oneLine(err), "check that the node responds: kluster exec NODE -- true"}}
		}
		all = append(all, found...)
	}
	return all
}

func (e *checker) output(ctx context.Context, node string, argv ...string) ([]byte, error) {
	var out bytes.Buffer
	if err := e.Exec(ctx, node, argv, &out); err != nil {
		return nil, fmt.Errorf("running %s: %w", argv[0], err)
	}
	return out.Bytes(), nil
}

// images checks that a node has the required images. It queries the container runtime directly,
// because the image list in the node status is truncated.
func (e *checker) images(ctx context.Context, node string) ([]Problem, error) {
	if len(e.Images) == 0 {
		return nil, nil
	}
	out, err := e.output(ctx, node, "crictl", "images", "--output", "json")
	if err != nil {
		return nil, err
	}
	held, err := imagestream.ParseImages(string(out))
	if err != nil {
		return nil, err
	}
	missing := missingImages(e.Images, xslices.FlatMap(held, imagestream.Listed.Names))
	if len(missing) == 0 {
		return nil, nil
	}
	return []Problem{{
		Error, fmt.Sprintf("%d of %d suite images are missing", len(missing), len(e.Images)), strings.Join(missing, ", "),
		"load the images (kluster load --archive FILE), or use a node image that includes them (kluster build node-image --conformance)",
	}}, nil
}

// missingImages returns the wanted image references that the node does not have. It compares
// normalized names.
func missingImages(wanted, held []string) []string {
	present := sets.New(xslices.Map(held, normalize)...)
	return xslices.Filter(sets.List(sets.New(wanted...)), func(ref string) bool { return !present.Has(normalize(ref)) })
}

// normalize adds the default registry and tag to an image reference that omits them.
func normalize(ref string) string {
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return ref
	}
	return reference.TagNameOnly(named).String()
}

func (e *checker) inotify(ctx context.Context, node string) ([]Problem, error) {
	argv := []string{"sysctl", "--values"}
	for _, limit := range inotify {
		argv = append(argv, limit.sysctl)
	}
	out, err := e.output(ctx, node, argv...)
	if err != nil {
		return nil, err
	}
	values := strings.Fields(string(out))
	if len(values) != len(inotify) {
		return nil, fmt.Errorf("unexpected sysctl output %q", out)
	}
	var found []Problem
	for i, limit := range inotify {
		value, err := strconv.ParseInt(values[i], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", limit.sysctl, err)
		}
		if value < limit.wanted {
			found = append(found, Problem{
				Warning, fmt.Sprintf("%s is %d", limit.sysctl, value), "kubelets and pods can reach this limit when many specs run in parallel",
				fmt.Sprintf("run sysctl -w %s=%d on the host that runs the nodes", limit.sysctl, 8*limit.wanted),
			})
		}
	}
	return found, nil
}

func (e *checker) disk(ctx context.Context, node string) ([]Problem, error) {
	if len(e.Folders) == 0 {
		return nil, nil
	}
	out, err := e.output(ctx, node, append([]string{"df", "--block-size=1", "--output=avail"}, e.Folders...)...)
	if err != nil {
		return nil, err
	}
	// df prints a header, then one line per directory.
	lines := strings.Fields(string(out))
	if len(lines) != len(e.Folders)+1 {
		return nil, fmt.Errorf("unexpected df output %q", out)
	}
	var found []Problem
	for i, dir := range e.Folders {
		free, err := strconv.ParseInt(lines[i+1], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("reading free space in %s: %w", dir, err)
		}
		if free >= recommendedDisk {
			continue
		}
		f := Problem{
			Warning, fmt.Sprintf("only %s free in %s", status.Size(free), dir),
			fmt.Sprintf("a full run needs up to %d GiB for images, logs and volumes", recommendedDisk/gib), "free up disk space on the host that runs the nodes",
		}
		if free < minDisk {
			f.Level = Error
		}
		found = append(found, f)
	}
	return found, nil
}
