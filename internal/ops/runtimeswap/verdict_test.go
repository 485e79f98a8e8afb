package runtimeswap

import (
	"context"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestAnUnconfirmedRiskIsAWarning(t *testing.T) {
	idle := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: "builder"}}
	idle.Spec.Replicas = new(int32(0))
	idle.Spec.Template.Spec = specOf(t, socketSpec)

	done, err := newSwapping(t, clustertest.ThreeControlPlanes, idle, namespace).swap(t.Context(), Options{Runtime: "cri-o"})
	if err != nil {
		t.Fatal(err)
	}

	if got := done[0].Verdict.Warnings; len(got) != 1 || got[0].Name != "builder" || !strings.Contains(got[0].Text, containerdSocket) {
		t.Errorf("got the warnings %+v, want one about the socket of builder", got)
	}
}

// answer lets the agents answer one kind of step.
func (s *swapping) answer(kind string, reply func(agentapi.Request) agentapi.Reply) {
	others := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		answer := func(request agentapi.Request) agentapi.Reply {
			if len(request) == 1 && request[0].Kind == kind {
				return reply(request)
			}
			return s.Answer(ctx, n, request)
		}
		if clustertest.AnswerAgent(cmd, answer) {
			return 0
		}
		return others(ctx, n, cmd)
	}
}

func TestTheOCIRuntimeIsTheReportedOne(t *testing.T) {
	tests := []struct {
		name                      string
		opt                       Options
		wantFrom, wantTo, wantErr string
	}{
		{name: "no flag", opt: Options{Runtime: "cri-o"}, wantFrom: "containerd with crun", wantTo: "cri-o with nvidia"},
		{name: "a flag that does not win", opt: Options{Runtime: "containerd", OCIRuntime: "runc"}, wantErr: "with crun instead of runc"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newSwapping(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
			s.answer(string(agentapi.StepDefaultOCI), func(request agentapi.Request) agentapi.Reply {
				runtime := *clustertest.ArgsOf(request, agentapi.StepDefaultOCI)
				return agentapi.Reply{DefaultOCI: map[string]string{"containerd": "crun", "cri-o": "nvidia"}[runtime]}
			})

			done, err := s.swap(t.Context(), tt.opt)

			if tt.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), tt.wantErr) {
					t.Errorf("got the error %v, want %q", err, tt.wantErr)
				}
				return
			}
			if err != nil || done[0].From != tt.wantFrom || done[0].To != tt.wantTo {
				t.Errorf("got %+v and the error %v, want a swap from %s to %s", done, err, tt.wantFrom, tt.wantTo)
			}
			if got := s.state(t); !strings.HasPrefix(got, "c-1 cri-o nvidia ") {
				t.Errorf("got the list %q, want nvidia", got)
			}
		})
	}
}

func TestAnInvalidConfigurationIsRefusedBeforeTheDrain(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes, clustertest.Pod("web", "c-1", "ReplicaSet"))
	s.answer(agentapi.StepCheckConfig.Kind, func(agentapi.Request) agentapi.Reply { return agentapi.Reply{Error: "line 7: 64k"} })

	_, err := s.swap(t.Context(), Options{Runtime: "cri-o"})

	if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "line 7: 64k") || len(s.Evicted) > 0 {
		t.Errorf("got the error %v and the evictions %q, want a refusal that quotes the line, and none", err, s.Evicted)
	}
}
