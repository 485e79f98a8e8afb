package kubernetes

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Logs implements provider.Provider. If opt.Since is set, it omits the output saved from the node's
// earlier pods, because that output has no timestamps.
func (p *Provider) Logs(ctx context.Context, id string, opt provider.LogOptions, w io.Writer) error {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return err
	}
	options := &corev1.PodLogOptions{Container: container, Follow: opt.Follow}
	if !opt.Since.IsZero() {
		options.SinceTime = &metav1.Time{Time: opt.Since}
	} else if r.Log != "" {
		_, err = io.WriteString(w, r.Log)
	}
	if err != nil || containerOf(pod).State.Running == nil && lastTermination(pod) == nil {
		return err
	}
	log, err := p.api.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).Stream(ctx)
	if err == nil {
		defer log.Close()
		_, err = io.Copy(w, log)
	}
	return explain(wait.CauseOr(ctx, err), "reading logs of node %q", r.Name)
}

// Use implements provider.Meter. The node measures its own usage, because not every host cluster
// has a metrics API.
func (p *Provider) Use(ctx context.Context, id string) (provider.Use, error) {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil || !isRunning(pod) {
		return provider.Use{}, err
	}
	var out bytes.Buffer
	var use nodespec.PodUse
	if err = p.stream(ctx, r, agent("use"), provider.Command{Stdout: &out}); err == nil {
		err = json.Unmarshal(out.Bytes(), &use)
	}
	return provider.Use{At: time.Now(), CPU: use.CPU, Memory: use.Memory, MemoryLimit: use.MemoryLimit}, explain(err, "getting resource usage of node %q", r.Name)
}
