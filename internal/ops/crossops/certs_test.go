package crossops

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/lifecycle/certs"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

const day = 24 * time.Hour

func TestCertificatesExpireAndAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		var said bytes.Buffer
		display := status.New(status.Options{Out: &said})
		start := func(after time.Duration) (string, error) {
			display.Close()
			time.Sleep(after) // uses synctest's fake clock
			said.Reset()
			display = status.New(status.Options{Out: &said})
			w.Reporter = display
			err := w.life(lifecycle.Start)(t.Context())
			display.Close()
			return said.String(), err
		}
		if text, err := start(300 * day); err != nil || strings.Contains(text, "warning") {
			t.Errorf("after 300 days: %v\n%s", err, text)
		}
		if text, err := start(50 * day); err != nil || !strings.Contains(text, "kluster certs renew") {
			t.Errorf("after 350 days: %v\n%s", err, text)
		}
		if _, err := start(50 * day); failure.Code(err) != failure.CodeHost || !strings.Contains(fmt.Sprint(failure.Hints(err)), "kluster certs renew") {
			t.Errorf("after 400 days: %v", err)
		}
		must(t, w.renewal(t.Context()))
		if text, err := start(0); err != nil || strings.Contains(text, "warning") {
			t.Errorf("after the renewal: %v\n%s", err, text)
		}
	})
}

func TestRenewalChangesOnlyTheUserOfTheKubeconfig(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		conf, err := clientcmd.LoadFromFile(w.Config)
		must(t, err)
		conf.CurrentContext, conf.Contexts["kluster-c"].Namespace = "", "mine"
		must(t, clientcmd.WriteToFile(*conf, w.Config))
		renewed, err := kubeconfig.Render(kubeconfig.Entry{Name: "admin", Server: "https://c-api", ClientCertificate: []byte("new"), ClientKey: []byte("key")})
		must(t, err)
		must(t, w.Fake.WriteFile("c-control-plane-1", cluster.AdminConf, renewed))

		must(t, w.renewal(t.Context()))
		conf, err = clientcmd.LoadFromFile(w.Config)
		must(t, err)
		if string(conf.AuthInfos["kluster-c"].ClientCertificateData) != "new" || conf.CurrentContext != "" || conf.Contexts["kluster-c"].Namespace != "mine" {
			text, _ := os.ReadFile(w.Config)
			t.Errorf("%s", text)
		}
	})
}

func TestRenewalRestartsTheKubeletsLastAndWaitsForThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		var restarted []string
		inner := w.Fake.Handle
		w.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			answer := func(r agentapi.Request) agentapi.Reply {
				if clustertest.ArgsOf(r, agentapi.StepRestart) != nil {
					restarted = append(restarted, "control plane")
				}
				return agentapi.Reply{}
			}
			switch {
			case n.Name != "c-control-plane-1":
			case clustertest.AnswerAgent(cmd, answer):
				return 0
			case slices.Contains(cmd.Args, "try-restart"):
				restarted = append(restarted, "kubelet")
			}
			return inner(ctx, n, cmd)
		}
		w.silentUntil = time.Now().Add(30 * time.Second)

		must(t, w.renewal(t.Context()))
		if want := []string{"control plane", "kubelet"}; !slices.Equal(restarted, want) {
			t.Errorf("got the restarts %q, want %q", restarted, want)
		}
		if early := time.Until(w.silentUntil); early > 0 {
			t.Errorf("returned %v before the first heartbeat, want after it", early)
		}
	})
}

func TestRenewalNamesAStoppedLoadBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		stop := lifecycle.Options{Verb: lifecycle.Stop, Cluster: "c", Nodes: []string{"c-lb"}, Timeout: time.Minute}
		_, err := lifecycle.Run(t.Context(), w.Env, stop)
		must(t, err)

		renewed, err := certs.Renew(t.Context(), w.Env, certs.Options{Cluster: "c", Kubeconfig: w.Config, Timeout: time.Minute})
		must(t, err)
		if got, want := fmt.Sprint(failure.Hints(renewed.AlreadyBroken.Err(outcome.ErrNotReady))), "kluster node start c-lb"; !strings.Contains(got, want) {
			t.Errorf("got the hints %s, want %q in them", got, want)
		}
	})
}

func TestRenewalKeepsAMountedCertificate(t *testing.T) {
	w := newWorld(t)
	must(t, w.creation(t.Context()))
	w.Fake.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		if !slices.Contains(cmd.Args, "findmnt") {
			t.Errorf("ran %q", cmd.Args)
		}
		fmt.Fprintln(cmd.Stdout, "/etc/kubernetes/pki/ca.crt\n/etc/kubernetes/pki/apiserver.crt")
		return 0
	}
	if err := w.renewal(t.Context()); failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "apiserver.crt") {
		t.Error(err)
	}
}

// A member whose certificates have expired does not respond, and only the renewal brings it back.
func TestExpiredCertificatesAreRenewedDespiteALostMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHAWorld(t)
		must(t, w.creation(t.Context()))
		w.loseMember()
		time.Sleep(400 * day) // uses synctest's fake clock

		must(t, w.renewal(t.Context()))
	})
}
