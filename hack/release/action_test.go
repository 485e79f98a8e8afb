package release

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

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
