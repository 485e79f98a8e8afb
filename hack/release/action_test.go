package release

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"gopkg.in/yaml.v3"
)

// actionFile holds the fields of action.yml that are needed to run the action.
type actionFile struct {
	Inputs map[string]struct{ Default string }
	Runs   struct {
		Steps []struct {
			Run string
			Env map[string]string
		}
	}
}

var expression = regexp.MustCompile(`\$\{\{ (.+?) \}\}`)

// linkAction links the action into a directory named after its tag, as GitHub's runner does.
func linkAction(env *testscript.Env) error {
	dir, err := filepath.Abs("../../action")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(env.WorkDir, version), 0o755); err != nil {
		return err
	}
	return os.Symlink(dir, filepath.Join(env.WorkDir, version, "action"))
}

// action implements the script command "action [INPUT=VALUE...]", which runs the steps of
// action.yml as GitHub's runner does.
func action(ts *testscript.TestScript, neg bool, args []string) {
	dir := ts.MkAbs(filepath.Join(version, "action"))
	data, err := os.ReadFile(filepath.Join(dir, "action.yml"))
	ts.Check(err)
	var file actionFile
	ts.Check(yaml.Unmarshal(data, &file))

	values := map[string]string{"github.action_path": dir}
	for name, input := range file.Inputs {
		values["inputs."+name] = input.Default
	}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		if _, ok := values["inputs."+name]; !ok {
			ts.Fatalf("the action has no input %q", name)
		}
		values["inputs."+name] = value
	}
	for _, step := range file.Runs.Steps {
		env := []string{"-C", ts.Getenv("WORK")}
		for name, value := range step.Env {
			env = append(env, name+"="+expression.ReplaceAllStringFunc(value, func(found string) string {
				value, ok := values[expression.FindStringSubmatch(found)[1]]
				if !ok {
					ts.Fatalf("%s: the runner does not know %s", name, found)
				}
				return value
			}))
		}
		err := ts.Exec("env", append(env, "bash", "-c", step.Run)...)
		if neg != (err != nil) {
			ts.Fatalf("action %v: %v", args, err)
		}
	}
}

func TestAnActionPinnedByCommitInstallsItsRelease(t *testing.T) {
	stored, err := os.ReadFile("../../action/VERSION")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Abs("../../action")
	if err != nil {
		t.Fatal(err)
	}
	pinned := filepath.Join(t.TempDir(), "action") // its parent's name is not a version
	if err := os.Symlink(dir, pinned); err != nil {
		t.Fatal(err)
	}
	page := httptest.NewServer(http.NotFoundHandler())
	defer page.Close()
	cmd := exec.CommandContext(t.Context(), filepath.Join(pinned, "action.sh"))
	cmd.Env = append(os.Environ(), "VERSION=", "ACTION_PATH="+pinned, "RUNNER_TEMP="+t.TempDir(), "KLUSTER_RELEASES="+page.URL)
	out, _ := cmd.CombinedOutput()
	if want := "cannot download " + page.URL + "/" + strings.TrimSpace(string(stored)) + "/"; !strings.Contains(string(out), want) {
		t.Errorf("got %q, want %q", out, want)
	}
}
