package archtest

import (
	"bytes"
	"context"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/kluster-project/kluster"

// listed is a package as "go list" describes it.
type listed struct {
	ImportPath string
	Name       string
	Dir        string
	Doc        string
	GoFiles    []string
	Imports    []string
	Deps       []string
}

// packages returns this module's packages by relative path.
func packages(t *testing.T) map[string]listed {
	t.Helper()
	out, err := goList()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	found := map[string]listed{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		found[strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")] = p
	}
	return found
}

var goList = sync.OnceValues(func() ([]byte, error) {
	const fields = "-json=ImportPath,Name,Dir,Doc,GoFiles,Imports,Deps"
	return exec.CommandContext(context.Background(), "go", "list", "-e", fields, module+"/...").Output()
})

// dependencies returns all packages that a package imports, directly or not.
func dependencies(t *testing.T, dir string) []string {
	t.Helper()
	p, ok := packages(t)[dir]
	if !ok {
		t.Fatalf("there is no package %s", dir)
	}
	return p.Deps
}

// within reports whether a package is dir or one of its subdirectories.
func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

func withinAny(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return within(path, dir) })
}

// bans lists the imports that only a few packages may use, and what other packages should use
// instead. Tests are exempt.
var bans = []struct {
	prefix string
	except []string
	use    string
}{
	{"github.com/docker/docker", []string{"provider/docker", "test"}, "the provider interface"},
	{module + "/provider/docker", []string{"provider/docker", "internal/setup"}, "the provider interface"},
	{module + "/provider/kubernetes", []string{"internal/setup"}, "the provider interface"},
	{module + "/internal/cluster/providertest", []string{"internal/cluster/providertest", "internal/cluster/clustertest"}, "a real provider: this one is for tests"},
	{"github.com/spf13/cobra", []string{"internal/cli", "cmd"}, "plain functions"},
	{"k8s.io/kubernetes", nil, "a module graph of its own, as node images do"},
	{"github.com/pkg/errors", nil, "the standard library"},
	{"github.com/stretchr/testify", nil, "testing and go-cmp"},
}

func TestBans(t *testing.T) {
	for path, p := range packages(t) {
		for _, imported := range p.Imports {
			for _, ban := range bans {
				if within(imported, ban.prefix) && !withinAny(path, ban.except) {
					t.Errorf("%s imports %s: use %s", path, imported, ban.use)
				}
			}
		}
	}
}

// TestNodeProgramStartsQuickly checks that kluster-node does not import client-go's scheme, which
// registers every API group at startup. Creating a cluster starts kluster-node ten times in each
// node.
func TestNodeProgramStartsQuickly(t *testing.T) {
	const scheme = "k8s.io/client-go/kubernetes/scheme"
	if slices.Contains(dependencies(t, "internal/nodeagent/command"), scheme) {
		t.Errorf("kluster-node imports %s: add the group to those of internal/nodeagent/kube", scheme)
	}
}

// The IPAM plugin runs three times or more for each pod, and every import slows its start.
func TestIPAMPluginStartsQuickly(t *testing.T) {
	for _, dependency := range dependencies(t, "internal/nodeagent/ipam") {
		if strings.HasPrefix(dependency, "k8s.io/") || dependency == "net/http" {
			t.Errorf("the IPAM plugin imports %s, want no Kubernetes or HTTP packages", dependency)
		}
	}
}

// engineWords matches Docker's commands, environment variables and packages, which only the Docker
// provider may mention.
var engineWords = regexp.MustCompile(`\bdocker [a-z]|\bDOCKER_|\bdocker\.(service|sock)\b|\binstall docker\.io\b`)

// TestEngineWords checks that the layers between the providers and the binaries have no string
// literal that matches engineWords.
func TestEngineWords(t *testing.T) {
	for path, p := range packages(t) {
		if at := layerOf(path); at <= layerOf("node-image") || at >= layerOf("cmd") {
			continue
		}
		for _, name := range p.GoFiles {
			for _, text := range texts(t, filepath.Join(p.Dir, name)) {
				if engineWords.MatchString(text) {
					t.Errorf("%s/%s: %s: let the provider say it", path, name, text)
				}
			}
		}
	}
}

// texts returns the string literals of a Go file.
func texts(t *testing.T, file string) []string {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	ast.Inspect(parsed, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			found = append(found, lit.Value)
		}
		return true
	})
	return found
}

// forUsers lists the packages that other modules are meant to import.
var forUsers = []string{"", "configs/v1alpha1", "e2e/report"}

// TestPackageDocs checks that every package has a doc comment, which warns of an importable package
// that is not for users.
func TestPackageDocs(t *testing.T) {
	for path, p := range packages(t) {
		if len(p.GoFiles) > 0 && p.Doc == "" {
			t.Errorf("%s has no package comment", path)
		}
		importable := len(p.GoFiles) > 0 && p.Name != "main" && !slices.Contains(strings.Split(path, "/"), "internal")
		if importable && !slices.Contains(forUsers, path) && !strings.Contains(packageComment(t, p), "is not an API") {
			t.Errorf("the comment of %s does not say that it is not an API", path)
		}
	}
}

func packageComment(t *testing.T, p listed) string {
	t.Helper()
	var text strings.Builder
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		text.WriteString(file.Doc.Text())
	}
	return text.String()
}
