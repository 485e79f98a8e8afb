package build

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/kluster-project/kluster/configs"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// ToolchainError reports that Go is missing, or that it is too old and cannot upgrade itself.
type ToolchainError struct{ Reason string }

func (e *ToolchainError) Error() string { return "compiling requires Go: " + e.Reason }

// ExitCode returns the exit status for an unsupported host.
func (e *ToolchainError) ExitCode() int { return nodeimage.ExitUnfit }

// Hint suggests installing Go or using prebuilt binaries.
func (e *ToolchainError) Hint() string {
	return "install the latest Go (https://go.dev/dl); alternatively, " + prebuiltHint
}

// prebuiltHint is shown when the host cannot build a component that kluster normally downloads.
const prebuiltHint = "check the network and KLUSTER_UPSTREAM so that kluster can download prebuilt files, or run 'kluster bundle load FILE'"

// hostOS is replaced in tests.
var hostOS = runtime.GOOS

// requireLinux returns an error that mentions the given action if the host does not run Linux.
func requireLinux(action string) error {
	if hostOS == "linux" {
		return nil
	}
	return &nodeimage.HostError{Reason: action + " requires a Linux host", Remedy: prebuiltHint}
}

// Toolchain is the Go version that a build uses.
type Toolchain struct {
	// Installed is the version of the go command, such as "go1.24.4".
	Installed string
	// Selected is the version that compiles the code. It differs from Installed if the go command
	// switches to a toolchain from the module proxy.
	Selected string
}

// CheckToolchain returns the toolchain that can compile every component of the default Kubernetes
// version. It downloads nothing.
func CheckToolchain(ctx context.Context, env nodeimage.Env, offline bool) (Toolchain, error) {
	need, err := defaultGo()
	if err != nil {
		return Toolchain{}, err
	}
	goCmd := env.WithDefaults().Go
	t, err := selectToolchain(ctx, goCmd, need)
	if err == nil && offline {
		_, err = t.environ(ctx, goCmd, offline)
	}
	return t, err
}

// findToolchain sets the recipe's Toolchain to a Go version that can compile all of it. It
// downloads nothing.
func (s *sourceBuilder) findToolchain(ctx context.Context) error {
	if !slices.ContainsFunc(s.r.Graphs, func(g nodeimage.GraphInput) bool { return len(g.Packages) > 0 }) {
		return nil
	}
	need, err := requiredGo(s.r.Graphs...)
	if err != nil {
		return err
	}
	t, err := selectToolchain(ctx, s.r.Env.Go, need)
	s.installedGo = t.Installed
	s.r.Toolchain = t.Selected
	return err
}

// forGraph returns a builder that compiles g with the installed Go if that is new enough. A
// Kubernetes version that needs a newer Go then reuses the other components of earlier builds.
func (s *sourceBuilder) forGraph(g nodeimage.GraphInput) *sourceBuilder {
	need, err := requiredGo(g)
	if err != nil || version.Compare(s.installedGo, need) < 0 {
		return s
	}
	recipe := *s.r
	recipe.Toolchain = s.installedGo
	own := *s.job
	own.r = &recipe
	return &sourceBuilder{job: &own, installedGo: s.installedGo}
}

// toolchains are the Go releases that compile when the installed Go is too old, oldest first. There
// is one for each minor version, so that builds share one download and one build cache.
var toolchains = []string{"go1.26.8", "go1.27.3"}

// selectToolchain returns the installed Go toolchain if it is new enough, and otherwise the one to
// download.
func selectToolchain(ctx context.Context, goCmd, need string) (Toolchain, error) {
	installed, err := goVersion(ctx, goCmd)
	if err != nil || version.Compare(installed, need) >= 0 {
		return Toolchain{installed, installed}, err
	}
	tooOld := fmt.Sprintf("%s is too old (need %s)", installed, need)
	if version.Compare(installed, "go1.21") < 0 { // older versions cannot switch toolchains
		return Toolchain{}, &ToolchainError{Reason: tooOld}
	}
	policy, err := goSetting(ctx, goCmd, "GOTOOLCHAIN", os.Environ())
	if err != nil {
		return Toolchain{}, err
	}
	if policy == "local" || strings.HasSuffix(policy, "path") {
		return Toolchain{}, &ToolchainError{Reason: fmt.Sprintf("%s, and GOTOOLCHAIN=%s forbids downloading a newer toolchain (set GOTOOLCHAIN=auto)", tooOld, policy)}
	}
	for _, release := range toolchains {
		if version.Compare(release, need) >= 0 {
			return Toolchain{installed, release}, nil
		}
	}
	return Toolchain{installed, need}, nil
}

// environ returns the environment variables that make goCmd use the selected toolchain. It
// downloads the toolchain first if necessary.
func (t Toolchain) environ(ctx context.Context, goCmd string, offline bool) ([]string, error) {
	env := nodeimage.GoEnv()
	if offline {
		env = append(env, "GOPROXY=off", "GONOPROXY=none") // without GONOPROXY, private modules would bypass GOPROXY
	}
	if t.Selected == t.Installed {
		return env, nil
	}
	env = append(env, "GOTOOLCHAIN="+t.Selected)
	_, err := goSetting(ctx, goCmd, "GOVERSION", env)
	failed, ok := errors.AsType[*nodeimage.CommandError](err)
	switch {
	case !ok:
		return env, err
	case offline:
		return nil, &ToolchainError{Reason: fmt.Sprintf("%s is too old, and offline mode forbids downloading %s", t.Installed, t.Selected)}
	}
	return nil, &ToolchainError{Reason: fmt.Sprintf("%s is too old, and downloading %s failed: %s", t.Installed, t.Selected, failed.Output)}
}

// goEnv returns the environment of a go command that needs at least the given Go version.
func (s *sourceBuilder) goEnv(ctx context.Context, need string) ([]string, error) {
	t, err := selectToolchain(ctx, s.r.Env.Go, need)
	if err != nil {
		return nil, err
	}
	return t.environ(ctx, s.r.Env.Go, s.opts.Offline)
}

// goVersion returns the version of the installed go command, such as "go1.26.8".
func goVersion(ctx context.Context, goCmd string) (string, error) {
	out, err := goSetting(ctx, goCmd, "GOVERSION", nodeimage.GoEnv())
	if err != nil {
		return "", err
	}
	v, _, _ := strings.Cut(out, " ")
	if !version.IsValid(v) {
		return "", &ToolchainError{Reason: fmt.Sprintf("%s reports the unknown version %q", goCmd, out)}
	}
	return v, nil
}

func goSetting(ctx context.Context, goCmd, name string, env []string) (string, error) {
	var out nodeimage.Tail
	cmd := exec.CommandContext(ctx, goCmd, "env", name)
	cmd.Env, cmd.Stdout = env, &out
	err := nodeimage.RunCommand(ctx, cmd, moduleProxy)
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if errors.Is(err, exec.ErrNotFound) {
		return "", &ToolchainError{Reason: "no Go toolchain found in PATH"}
	}
	if err != nil && cmd.Process == nil {
		return "", &ToolchainError{Reason: "no Go toolchain found: " + strings.TrimSpace(err.Error())}
	}
	return out.String(), err
}

// requiredGo returns the minimum Go version that satisfies all of the given go.mod files.
func requiredGo(graphs ...nodeimage.GraphInput) (string, error) {
	var need string
	for _, g := range graphs {
		f, err := modfile.ParseLax(g.Name, g.ModFile, nil)
		if err != nil {
			return "", fmt.Errorf("parsing the go.mod of %s: %w", g.Name, err)
		}
		if f.Go != nil {
			need = newerGo(need, "go"+f.Go.Version)
		}
	}
	if need != "" && need == version.Lang(need) { // go1.26 is a language version, not a release
		need += ".0"
	}
	return need, nil
}

// defaultGo returns the highest Go version that the components of the default Kubernetes version require.
func defaultGo() (string, error) {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		return "", err
	}
	var graphs []nodeimage.GraphInput
	for _, g := range c.Graphs {
		name := "modules/" + g.Name + "-" + c.VersionOf(g.Name, c.Kubernetes[0]) + "/mod"
		mod, err := fs.ReadFile(configs.Modules, name)
		if err != nil {
			return "", err
		}
		graphs = append(graphs, nodeimage.GraphInput{Name: name, ModFile: mod})
	}
	return requiredGo(graphs...)
}

func newerGo(a, b string) string { return slices.MaxFunc([]string{a, b}, version.Compare) }
