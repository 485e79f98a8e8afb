package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// leaves returns the commands that do something, keyed by their path. "checkpoint" does, although
// it has subcommands.
func leaves() map[string]*cobra.Command {
	all := map[string]*cobra.Command{}
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() || cmd.Name() == "checkpoint" {
			all[strings.TrimPrefix(cmd.CommandPath(), "kluster ")] = cmd
		}
	})
	return all
}

func TestEveryCommandDeclaresItsStates(t *testing.T) {
	all := leaves()
	for path, cmd := range all {
		if acceptedBy(cmd) == nil {
			t.Errorf("kluster %s does not declare which cluster states it accepts: add it to states.go", path)
		}
	}
	for path := range accepted {
		if all[path] == nil && !strings.HasSuffix(path, "*") {
			t.Errorf("states.go lists %q, which is not a command", path)
		}
	}
}

// inState returns a fake container engine that has a cluster named "c" in the given state.
func inState(t *testing.T, state clusterstate.State) *providertest.Provider {
	t.Helper()
	p, ctx := clustertest.Engine(t), t.Context()
	by, dead := clustertest.Creators(t)
	if state == clusterstate.Incomplete {
		by = dead
	}
	const cp, worker, lb = "c-control-plane-1", "c-worker-1", "c-lb"
	var errs []error
	for name, role := range map[string]nodespec.Role{cp: nodespec.RoleControlPlane, worker: nodespec.RoleWorker, lb: nodespec.RoleLoadBalancer, "c-lock": nodespec.RoleLock} {
		spec := provider.NodeSpec{Name: name, Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelRole: string(role), nodespec.LabelCreator: by.String(),
		}}
		if role == nodespec.RoleLoadBalancer {
			spec.Ports = []provider.Port{{NodePort: nodespec.APIPort, HostPort: 40000, HostAddr: netip.MustParseAddr("127.0.0.1")}}
		}
		if role != nodespec.RoleLock || state == clusterstate.Locked {
			_, err := p.CreateNode(ctx, spec)
			errs = append(errs, err, p.StartNode(ctx, name))
		}
	}
	if state != clusterstate.Creating && state != clusterstate.Incomplete {
		errs = append(errs, p.WriteFile(cp, nodespec.ReadyFile, nil))
	}
	down := map[clusterstate.State][]string{clusterstate.Degraded: {worker}, clusterstate.Unreachable: {cp}, clusterstate.Stopping: {lb}, clusterstate.Stopped: {cp, worker, lb}}
	for _, name := range down[state] {
		errs = append(errs, p.StopNode(ctx, name, 0))
	}
	if state == clusterstate.Paused {
		errs = append(errs, p.PauseNode(ctx, cp), p.PauseNode(ctx, worker), p.PauseNode(ctx, lb))
	}
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		fmt.Fprintln(cmd.Stdout, state)
		return 1
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return p
}

// runUntilChange runs a command, and cancels it as soon as it accesses a node or changes anything
// in the container engine.
func runUntilChange(t *testing.T, p *providertest.Provider, args []string) (code int, stderr string, canceled bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p.Fail = func(op, _ string) error {
		if !slices.Contains([]string{"Nodes", "Networks", "Host", "Access", "Stat", "CopyFrom", "Exec"}, op) {
			cancel()
		}
		return ctx.Err()
	}
	systemctl := p.Handle
	p.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if !slices.Contains(cmd.Args, "is-system-running") {
			cancel()
		}
		return systemctl(ctx, n, cmd)
	}
	deps := offlineDeps()
	deps.Connect = func(context.Context, string) (provider.Provider, error) { return p, nil }
	deps.Env = func(p provider.Provider, r status.Reporter) (*cluster.Env, error) {
		return cluster.New(p, cluster.Options{Reporter: r, CacheDir: t.TempDir()}), nil
	}
	var out strings.Builder
	code = Main(ctx, args, command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: &out}, deps)
	return code, out.String(), ctx.Err() != nil
}

// arguments holds the required arguments of each command, other than --cluster.
var arguments = map[string]string{
	"addon install": "metrics-server", "addon uninstall": "metrics-server", "e2e run": "--suite smoke", "exec": "worker-1 -- true",
	"fault bandwidth": "worker-1 --rate 1mbit", "fault cpu": "worker-1", "fault disk-full": "worker-1", "fault kill": "worker-1",
	"fault kill-process": "worker-1 --process kubelet", "fault latency": "worker-1 --delay 1s", "fault loss": "worker-1 --percent 1",
	"fault memory": "worker-1 --size 1Mi", "fault partition": "worker-1", "fault pause": "worker-1", "fault run": "lose-leader",
	"kubectl": "-- version", "load": "app:1", "node reboot": "worker-1", "node remove": "worker-1", "node restart": "worker-1",
	"node start": "worker-1", "node stop": "worker-1", "port add": "8080:80", "port remove": "8080",
	"checkpoint delete": "c1", "component add": "youki=.", "component set": "runc=.", "component debug": "kubelet --port 0",
	"runtime swap": "--to cri-o --all", "snapshot restore": "s", "snapshot save": "s", "upgrade": "--to v1.36.3",
}

func TestEveryCommandInEveryState(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("KUBECONFIG", "")
	t.Setenv(provider.Variable, "")
	t.Setenv(download.OfflineVariable, "1")
	for path, cmd := range leaves() {
		states := acceptedBy(cmd)
		if len(states) == len(clusterstate.States) {
			continue // the command accepts every state
		}
		for _, state := range clusterstate.States {
			t.Run(path+"/"+string(state), func(t *testing.T) {
				p := inState(t, state)
				refusal := clusterstate.Check(t.Context(), clustertest.Env(t, p), "c", nil)
				args := strings.Fields(path + " --cluster c " + arguments[path])
				code, stderr, canceled := runUntilChange(t, p, args)
				refused := refusal != nil && strings.Contains(stderr, "error: "+refusal.Error()+"\n")
				if refused == slices.Contains(states, state) {
					t.Fatalf("accepts %v, but printed:\n%s", states, stderr)
				}
				if refused && (code != failure.CodeHost || canceled || !strings.Contains(stderr, nextStep[state])) {
					t.Errorf("exit status %d, changed the cluster: %t:\n%s", code, canceled, stderr)
				}
			})
		}
	}
}

var nextStep = map[clusterstate.State]string{
	clusterstate.Creating: fmt.Sprint("being created by process ", os.Getpid()), clusterstate.Locked: fmt.Sprint("by process ", os.Getpid()),
	clusterstate.Incomplete: "kluster delete c", clusterstate.Paused: "kluster resume c",
	clusterstate.Unreachable: "kluster start c", clusterstate.Stopping: "kluster start c", clusterstate.Stopped: "kluster start c",
}
