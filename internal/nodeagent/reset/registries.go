package reset

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
)

// CRI has no codes for the answers of a registry, so these match the messages of the runtimes.
var (
	missingTag   = regexp.MustCompile(`(?i)not[ _]found|(manifest|name)[ _]unknown|\b404\b|daemon: unknown:`)
	accessDenied = regexp.MustCompile(`(?i)unauthorized|authoriz\w+ failed|authentication required|denied|forbidden|` +
		`no basic auth|username/password|\b40[13]\b`)
)

func (n *Node) probeRegistries(ctx context.Context, r agentapi.ProbeRegistries) (map[string]agentapi.RegistryProbe, error) {
	probes := map[string]agentapi.RegistryProbe{}
	err := n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		// A deadline would also reach the runtime, which may then reset the stream first.
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		timer := time.AfterFunc(r.Timeout, func() { cancel(fmt.Errorf("no answer within %s", r.Timeout)) })
		defer timer.Stop()

		probe := func(repository string) agentapi.RegistryProbe { return c.probe(ctx, repository) }
		for i, result := range xslices.ParallelMap(r.Repositories, probe) {
			probes[r.Repositories[i]] = result
		}
		return nil
	})
	return probes, err
}

func (c criClient) probe(ctx context.Context, repository string) agentapi.RegistryProbe {
	tag := "kluster-probe-" + strings.ToLower(rand.Text()[:8])
	image := &runtimeapi.ImageSpec{Image: repository + ":" + tag}

	_, err := c.store.PullImage(ctx, &runtimeapi.PullImageRequest{Image: image})
	switch {
	case err == nil:
		return agentapi.RegistryProbe{Access: agentapi.Readable}
	case ctx.Err() != nil:
		return agentapi.RegistryProbe{Access: agentapi.Unreachable, Error: context.Cause(ctx).Error()}
	}

	message := strings.ReplaceAll(status.Convert(err).Message(), tag, "TAG")
	return agentapi.RegistryProbe{Access: accessOf(repository, message), Error: message}
}

// accessOf interprets the error of a pull of a tag that does not exist.
func accessOf(repository, message string) agentapi.Access {
	// The names must not match, as in "registry.example/errors/404".
	host, path, _ := strings.Cut(repository, "/")
	message = strings.NewReplacer(host, "", "/"+path, "").Replace(message)

	switch {
	case missingTag.MatchString(message):
		return agentapi.Readable
	case accessDenied.MatchString(message):
		return agentapi.Denied
	}
	return agentapi.Unreachable
}
