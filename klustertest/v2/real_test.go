//go:build integration

package klustertest

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// These tests use $KLUSTER_BIN and a real cluster.

// privatePool returns the options for a pool of one cluster that is deleted when the test ends.
func privatePool(t *testing.T) Options {
	t.Helper()
	opt := Options{ConfigFile: filepath.Join(t.TempDir(), "cluster.yaml"), Size: 1, ArtifactDir: t.TempDir()}
	label := time.Now().Format("150405.000000000")
	config := "{apiVersion: kluster.dev/v1alpha1, kind: Cluster, nodes: [{role: control-plane, labels: {pool: t" + label + "}}]}"
	must(t, os.WriteFile(opt.ConfigFile, []byte(config), 0o600))
	c, err := Acquire(context.Background(), opt)
	must(t, err)
	t.Cleanup(func() { must(t, c.run(context.Background(), "pool", "delete", c.Name, "--force")) })
	must(t, c.Release(context.Background()))
	return opt
}

func kubectl(t *testing.T, c *Cluster, args ...string) string {
	t.Helper()
	out, err := c.Binary.Run(context.Background(), append(c.args("kubectl"), append([]string{"--"}, args...)...)...)
	must(t, err)
	return string(out)
}

func changesIn(t *testing.T, c *Cluster, checkpoint string) []string {
	t.Helper()
	changes, err := c.Diff(context.Background(), checkpoint)
	must(t, err)
	var lines []string
	for _, change := range changes {
		lines = append(lines, change.String())
	}
	return lines
}

// eventually polls until the condition holds. Only the timeout of "go test" limits it.
func eventually(condition func() bool) {
	for tick := time.Tick(200 * time.Millisecond); !condition(); {
		<-tick
	}
}

func TestRealCluster(t *testing.T) {
	opt := privatePool(t)
	for name, test := range map[string]func(*testing.T, *Cluster){"state": testState, "nodes": testNodes, "faults": testFaults} {
		t.Run(name, func(t *testing.T) { test(t, Lease(t, opt)) })
	}
	t.Run("parallel", func(t *testing.T) { testParallel(t, opt) })
	if left, _ := os.ReadDir(opt.ArtifactDir); len(left) > 0 {
		t.Errorf("tests that passed saved evidence: %v", left)
	}
	for _, ending := range []string{"fatal", "panic", "timeout", "interrupt"} {
		t.Run(ending, func(t *testing.T) { testEvidence(t, opt, ending) })
	}
}

// Each subtest creates the same ConfigMap, so it fails if its cluster is shared or dirty.
func testParallel(t *testing.T, opt Options) {
	t.Helper()
	for _, name := range []string{"first", "second", "third"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kubectl(t, Lease(t, opt), "create", "configmap", "mine")
		})
	}
}

func testState(t *testing.T, c *Cluster) {
	t.Helper()
	ctx := context.Background()
	kubectl(t, c, "create", "configmap", "kept")
	must(t, c.Checkpoint(ctx, "seeded"))
	kubectl(t, c, "label", "configmap", "kept", "a=b")
	if got, want := changesIn(t, c, ""), []string{"changed ConfigMap default/kept (metadata.labels.a)"}; !slices.Equal(got, want) {
		t.Errorf("changes = %q, want %q", got, want)
	}
	must(t, c.Reset(ctx, ResetOptions{Checkpoint: "seeded"}))
	if got, want := changesIn(t, c, "created"), []string{"added ConfigMap default/kept"}; !slices.Equal(got, want) {
		t.Errorf("changes = %q, want %q", got, want)
	}
	if err := c.Reset(ctx, ResetOptions{Checkpoint: "unknown"}); !errors.Is(err, ErrInvalid) {
		t.Errorf("error = %v, want ErrInvalid", err)
	}
}

func testNodes(t *testing.T, c *Cluster) {
	t.Helper()
	ctx, dir := context.Background(), t.TempDir()
	const image = "kluster.test/klustertest:v1"
	build := exec.CommandContext(ctx, "sh", "-ec", `tar -c go.mod | docker import - "$0"; docker save -o "$1" "$0"; docker rmi "$0"`, image, filepath.Join(dir, "image.tar"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var failed *ExecError
	if _, err := c.Exec(ctx, "control-plane-1", "crictl", "inspecti", image); !errors.As(err, &failed) || failed.ExitCode != 1 {
		t.Errorf("error = %v, want exit status 1", err)
	}
	must(t, c.Load(ctx, filepath.Join(dir, "image.tar")))
	if out, err := c.Exec(ctx, "control-plane-1", "crictl", "inspecti", image); !strings.Contains(string(out), image) {
		t.Errorf("the node lacks the image: %s, %v", out, err)
	}
	must(t, c.ExportLogs(ctx, filepath.Join(dir, "logs")))
	_, err := os.Stat(filepath.Join(dir, "logs", "index.html"))
	must(t, err)
}

func testFaults(t *testing.T, c *Cluster) {
	t.Helper()
	ctx := context.Background()
	spec := FaultSpec{Kind: Partition, Pods: &Pods{Namespace: "kube-system", Selector: "k8s-app=kube-dns"}, FromAPIServer: true, For: time.Hour}
	fault, err := c.Fault(ctx, spec)
	must(t, err)
	if _, err := c.Fault(ctx, spec); !errors.Is(err, ErrRefused) {
		t.Errorf("a second fault: error = %v, want ErrRefused", err)
	}
	must(t, fault.Undo(ctx))
	must(t, fault.Undo(ctx))
	_, err = c.Fault(ctx, spec)
	must(t, err)
	must(t, c.ClearFaults(ctx))
	_, err = c.Fault(ctx, spec)
	must(t, err)
}

// endingTest leaks two objects, and then ends in the way that $ENDING names. The API server logs the
// Service's address, so the evidence has a container log although it starts at the lease.
const endingTest = `package project
import ("context"; "fmt"; "os"; "runtime/debug"; "testing"; "time"; "github.com/kluster-project/kluster/klustertest/v2")
func TestLeaks(t *testing.T) {
	c := klustertest.Lease(t, klustertest.Options{ConfigFile: os.Getenv("CONFIG"), Size: 1})
	if _, err := c.Binary.Run(context.Background(), "kubectl", "--cluster", c.Name, "create", "configmap", "leak"); err != nil { t.Fatal(err) }
	service := []string{"kubectl", "--cluster", c.Name, "--", "create", "service", "clusterip", "leak", "--tcp=80"}
	if _, err := c.Binary.Run(context.Background(), service...); err != nil { t.Fatal(err) }
	fmt.Println("leaked in", c.Name, c.EvidenceDir)
	switch os.Getenv("ENDING") {
	case "fatal": t.Fatal("no")
	case "panic": panic("no")
	case "timeout": time.AfterFunc(0, func() { debug.SetTraceback("all"); panic("test timed out") }) // as -timeout does
	}
	<-time.After(time.Hour)
}`

func testEvidence(t *testing.T, opt Options, ending string) {
	t.Helper()
	dir := newProject(t, map[string]string{"user_test.go": endingTest})
	if out, err := goTest(dir, "-c", "-o", "user.test"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd := exec.CommandContext(context.Background(), filepath.Join(dir, "user.test"))
	cmd.Env = append(os.Environ(), "ENDING="+ending, "CONFIG="+opt.ConfigFile, "KLUSTER_ARTIFACTS="+opt.ArtifactDir)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	if ending == "interrupt" {
		must(t, cmd.Process.Signal(os.Interrupt))
	}
	words := strings.Fields(line)
	if err := cmd.Wait(); err == nil || len(words) != 4 || words[0] != "leaked" {
		t.Fatalf("the test printed %q and ended with %v", line, err)
	}
	name, evidence := words[2], words[3]

	// No further lease or release follows, so only the background process can do this.
	type pooled struct {
		Name, State string
		Clean       bool
	}
	want := pooled{Name: name, State: "idle", Clean: true}
	if ending == "interrupt" {
		want.State = "paused"
	}
	binary, err := FindBinary(context.Background())
	must(t, err)
	eventually(func() bool {
		all, err := runJSON[[]pooled](context.Background(), binary, "pool", "list")
		must(t, err)
		return slices.Contains(all, want)
	})
	for file, want := range map[string]string{
		"diff.txt":                 "added ConfigMap default/leak",
		"logs/api/configmaps.yaml": "name: leak",
		"logs/index.html":          "/kube-apiserver/",
	} {
		if text, err := os.ReadFile(filepath.Join(evidence, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v", file, want, err)
		}
	}
	if changes := changesIn(t, Lease(t, opt), ""); len(changes) > 0 {
		t.Errorf("the next test finds %q", changes)
	}
}
