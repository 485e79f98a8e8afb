package requests

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distribution/reference"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pullsecret"
)

// parallelPulls keeps a registry that does not answer from costing a timeout for each of its images.
const parallelPulls = 4

// nodeLogins lists the files in which the kubelet looks for credentials. It uses the first that exists.
var nodeLogins = []string{"/var/lib/kubelet/config.json", "/root/.docker/config.json", "/.docker/config.json"}

// CRI has no code for this answer of a registry.
var rateLimit = regexp.MustCompile(`(?i)too ?many ?requests|rate ?limit|rate exceeded`)

// pullSetup returns the same digest in nodes whose runtimes pull in the same way.
func (n *Node) pullSetup(context.Context) (string, error) {
	sum := sha256.New()
	others := []string{nodespec.MirrorsDir, "/etc/ssl/certs/ca-certificates.crt", "/etc/systemd/system.conf.d"}
	for _, top := range slices.Concat(n.Runtime.SettingPaths(), nodeLogins, others) {
		_ = filepath.WalkDir(n.path(top), func(file string, _ fs.DirEntry, _ error) error {
			if text, err := os.ReadFile(file); err == nil { // most paths do not exist
				fmt.Fprintf(sum, "%s %d %s", strings.TrimPrefix(file, n.Root), len(text), text)
			}
			return nil
		})
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// puller answers one agentapi.TryPulls.
type puller struct {
	*Node
	client  criClient
	timeout time.Duration

	mu      sync.Mutex
	results map[string]agentapi.PullResult
	pulled  []string // image IDs
}

func (n *Node) tryPulls(ctx context.Context, r agentapi.TryPulls) (map[string]agentapi.PullResult, error) {
	p := &puller{Node: n, timeout: r.Timeout, results: map[string]agentapi.PullResult{}}
	err := n.connect(ctx, func(ctx context.Context, c criClient) error {
		p.client = c
		before, err := c.images(ctx)
		if err != nil {
			return err
		}
		if err := p.tryAll(ctx, r.Pulls); err != nil {
			return err
		}
		p.removeNew(ctx, before)
		return nil
	})
	return p.results, err
}

// tryAll never pulls one name twice at once, because each pull moves it for a moment.
func (p *puller) tryAll(ctx context.Context, pulls map[string]agentapi.ImagePull) error {
	keysByName := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(pulls)) {
		named, err := reference.ParseDockerRef(pulls[key].Image)
		if err != nil {
			return err
		}
		keysByName[named.String()] = append(keysByName[named.String()], key)
	}

	var group errgroup.Group
	group.SetLimit(parallelPulls)
	for name, keys := range keysByName {
		group.Go(func() error {
			for _, key := range keys {
				result, err := p.try(ctx, name, pulls[key])
				if err != nil {
					return err
				}
				p.mu.Lock()
				p.results[key] = result
				p.mu.Unlock()
			}
			return nil
		})
	}
	return group.Wait()
}

// try pulls an image, and points its fully qualified name at the earlier build again. It returns an error only
// if that name may have moved.
func (p *puller) try(ctx context.Context, name string, pull agentapi.ImagePull) (agentapi.PullResult, error) {
	before, err := p.client.imageID(ctx, name)
	if err == nil && before != "" && !strings.Contains(name, "@") {
		err = p.tag(ctx, before, name) // it changes nothing, but shows that the name can be restored
	}
	if err != nil {
		return agentapi.PullResult{Outcome: agentapi.PullUnknown, Error: "a pull could replace the image: " + err.Error()}, nil
	}

	result := p.pull(ctx, pull)

	ctx = context.WithoutCancel(ctx)
	after, err := p.client.imageID(ctx, name)
	if err != nil || after == before {
		return result, err
	}
	p.mu.Lock()
	p.pulled = append(p.pulled, after)
	p.mu.Unlock()

	if before == "" {
		return result, nil
	}
	return result, p.tag(ctx, before, name)
}

// tag also waits until CRI reports the change, because containerd updates it in the background.
func (p *puller) tag(ctx context.Context, id, name string) error {
	if _, err := p.Run(ctx, slices.Concat(p.Runtime.TagCommand, []string{id, name})...); err != nil {
		return err
	}
	isTagged := await(ctx, runtimeTimeout, func() bool {
		now, _ := p.client.imageID(ctx, name)
		return now == id
	})
	if !isTagged {
		return fmt.Errorf("%s does not name the image %s again", name, id)
	}
	return nil
}

// pull tries each of the credentials that match, as the kubelet does.
func (p *puller) pull(ctx context.Context, pull agentapi.ImagePull) agentapi.PullResult {
	// A deadline would also reach the runtime, whose error would then look like a failure of its own.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(p.timeout, cancel).Stop()

	logins := slices.Concat(pullsecret.Lookup(pull.Image, pull.Secrets...), pullsecret.Lookup(pull.Image, p.nodeLogin()))
	if len(logins) == 0 {
		logins = []*runtimeapi.AuthConfig{nil}
	}

	var messages []string
	for _, login := range logins {
		request := &runtimeapi.PullImageRequest{Image: &runtimeapi.ImageSpec{Image: withTag(pull.Image)}, Auth: login}
		_, err := p.client.store.PullImage(ctx, request)
		if err == nil {
			return agentapi.PullResult{Outcome: agentapi.Pulled}
		}
		messages = append(messages, status.Convert(err).Message())
	}

	message := strings.Join(slices.Compact(messages), "; ")
	switch {
	case ctx.Err() != nil:
		return agentapi.PullResult{Outcome: agentapi.PullUnknown, Error: fmt.Sprintf("the pull took over %s", p.timeout)}
	case isRateLimit(pull.Image, message):
		return agentapi.PullResult{Outcome: agentapi.RateLimited, Error: message}
	}
	return agentapi.PullResult{Outcome: agentapi.PullFailed, Error: message}
}

func (p *puller) nodeLogin() []byte {
	for _, file := range nodeLogins {
		if text := p.text(file); text != "" {
			return []byte(text)
		}
	}
	return nil
}

// withTag adds the default tag as the kubelet does, and leaves a short name to the runtime.
func withTag(image string) string {
	if named, err := reference.ParseNormalizedNamed(image); err == nil && reference.IsNameOnly(named) {
		return image + ":latest"
	}
	return image
}

// isRateLimit ignores the image's name, as in "envoyproxy/ratelimit".
func isRateLimit(image, message string) bool {
	for _, word := range strings.FieldsFunc(image, func(r rune) bool { return strings.ContainsRune("/:@", r) }) {
		if rateLimit.MatchString(word) {
			message = strings.ReplaceAll(message, word, "")
		}
	}
	return rateLimit.MatchString(message)
}

// removeNew removes the pulled images that the node did not have. The kubelet has no record of their pulls, so
// it would let any pod use them. It ignores errors, because a container may have begun to use one.
func (p *puller) removeNew(ctx context.Context, before []*runtimeapi.Image) {
	for _, id := range p.pulled {
		if !slices.ContainsFunc(before, func(image *runtimeapi.Image) bool { return image.Id == id }) {
			_, _ = p.client.store.RemoveImage(ctx, &runtimeapi.RemoveImageRequest{Image: &runtimeapi.ImageSpec{Image: id}})
		}
	}
}

// imageID returns "" if the runtime has no such image.
func (c criClient) imageID(ctx context.Context, name string) (string, error) {
	reply, err := c.store.ImageStatus(ctx, &runtimeapi.ImageStatusRequest{Image: &runtimeapi.ImageSpec{Image: name}})
	return reply.GetImage().GetId(), err
}
