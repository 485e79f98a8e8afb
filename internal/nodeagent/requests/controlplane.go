package requests

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// controlPlane checks the node's control plane components.
type controlPlane struct{ *Node }

const (
	manifestsDir  = "/etc/kubernetes/manifests"
	apiServer     = agentapi.APIServer
	healthTimeout = 5 * time.Second
)

// healthPorts lists the controllers.
var healthPorts = map[string]string{agentapi.ControllerManager: "10257", agentapi.Scheduler: "10259"}

func (c controlPlane) has(component string) bool { return c.exists(manifestsDir, component+".yaml") }

func (c controlPlane) inspect(ctx context.Context, running []process, state *agentapi.Node) {
	if !c.has("etcd") {
		return
	}
	state.HalfRestored = c.exists(c.etcdFlag("data-dir"), stagedDir)
	for name := range healthPorts {
		p, runs := xslices.Find(running, func(p process) bool { return p.isComponent(name) })
		state.ControllersSuspended = state.ControllersSuspended || p.isSuspended
		if !runs && c.has(name) {
			state.Down = name
		}
	}
	if !c.isAPIReady(ctx) {
		state.Down = apiServer
	}
}

// isAPIReady sends credentials, because anonymous access may be turned off.
func (c controlPlane) isAPIReady(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	client := c.path(pki.Dir, "apiserver-kubelet-client")
	identity, err := tls.LoadX509KeyPair(client+".crt", client+".key")
	return err == nil && responds(ctx, fmt.Sprintf("https://127.0.0.1:%d/readyz", nodespec.APIServerPort), nil, identity)
}

func (c controlPlane) check(ctx context.Context) error {
	if !c.isAPIReady(ctx) {
		return errors.New(apiServer + " is not ready")
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	for name, port := range healthPorts {
		if c.has(name) && !responds(ctx, "https://127.0.0.1:"+port+"/healthz", nil) {
			return errors.New(name + " is not up")
		}
	}
	return nil
}
