package create

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestMountedConfigurationIsParsed(t *testing.T) {
	tests := []struct{ name, runtime, at, text, want string }{
		{name: "containerd", runtime: "containerd", at: "/etc/containerd/config.toml", text: "a = 1\nversion\u00a0= 2", want: "TOML at line 2"},
		{name: "valid", runtime: "containerd", at: "/etc/containerd/config.toml", text: "version = 2"},
		{name: "another runtime's", runtime: "containerd", at: "/etc/docker/daemon.json", text: "{"},
		{name: "a drop-in of CRI-O", runtime: "cri-o", at: "/etc/crio/crio.conf.d/99-mine", text: "[crio", want: "TOML at line 1"},
		{name: "Docker Engine", runtime: "cri-dockerd", at: "/etc/docker/daemon.json", text: "{\n\"debug\": true,\n}", want: "JSON at line 3"},
		{name: "the kubelet", runtime: "containerd", at: "/var/lib/kubelet/config.yaml", text: "a: b\n\tc: d", want: "line 2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "mine")
			if err := os.WriteFile(file, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			l, opt := labFor(t, fmt.Sprintf("runtime: %s\nnodes: [{extraMounts: [{hostPath: %q, containerPath: %s}]}]", tt.runtime, file, tt.at))

			err := Check(t.Context(), l.Env(t, l), opt)

			if tt.want == "" && err != nil {
				t.Errorf("got %v, want no error", err)
			}
			isNamed := strings.Contains(fmt.Sprint(err), file) && strings.Contains(fmt.Sprint(err), tt.want)
			if tt.want != "" && (!isNamed || failure.Code(err) != failure.CodeUsage) {
				t.Errorf("got %v with status %d, want a usage error with the file and %q", err, failure.Code(err), tt.want)
			}
		})
	}
}

func TestCreateEndsIfARuntimeCannotStart(t *testing.T) {
	clustertest.InBubble(t, "containerd", func(t *testing.T) {
		t.Helper()
		const reason = "containerd: failed to load TOML"
		l, opt := labFor(t, "")
		opt.Wait = time.Hour
		others := l.Fake.Handle
		l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			switch {
			case slices.Contains(cmd.Args, "bootstrap"):
				<-ctx.Done()
				return 1
			case cmd.Args[0] == "crictl":
				return 1
			case slices.Contains(cmd.Args, "--unit=containerd.service"):
				fmt.Fprintln(cmd.Stdout, "Starting containerd\n"+reason)
				return 0
			}
			return others(ctx, n, cmd)
		}

		env := l.Env(t, l)
		env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
			down := &rest.Config{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }}
			return kubernetes.NewForConfigOrDie(down), dynamic.NewForConfigOrDie(down), nil
		}

		began := time.Now()
		_, err := Run(t.Context(), env, opt)

		if took := time.Since(began); !strings.Contains(fmt.Sprint(err), reason) || took >= opt.Wait {
			t.Errorf("got %v after %v, want %q before the timeout", err, took, reason)
		}
		l.CheckGone(t, opt.Config.Name)
	})
}

func TestParseProxy(t *testing.T) {
	tests := []struct{ name, value, want string }{
		{name: "a URL", value: "http://user:secret@localhost:3128", want: "localhost"},
		{name: "a name and a port", value: "localhost:3128", want: "localhost"},
		{name: "an address and a port", value: "127.0.0.1:3128", want: "127.0.0.1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := parseProxy(tt.value); got == nil || got.Hostname() != tt.want {
				t.Errorf("got %v, want the host %s", got, tt.want)
			}
		})
	}
}
