package build

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// versionArgs has the arguments that make a binary print its version, unless they are "--version".
var versionArgs = map[string]string{
	"kubeadm":                 "version --output short",
	"kubectl":                 "version --client",
	"etcdctl":                 "version",
	"etcdutl":                 "version",
	"traefik":                 "version",
	"containerd-shim-runc-v2": "-v",
	"pause":                   "-v",
	"nginx":                   "-v",
}

// askVersion runs the binary $0, and prints its output, then its messages, or nothing if it fails. It
// has a time limit because a binary that does not know the arguments may start to serve.
const askVersion = `timeout -s KILL 20 "$0" "$@" >/tmp/out 2>/tmp/err </dev/null && head -q -c 4096 /tmp/out /tmp/err || true`

// printedVersion matches a version that is a word of its own, unlike the one in "go1.26.1".
var printedVersion = regexp.MustCompile(`(?:^|[\s:/"-])v?(\d+\.\d+(?:\.\d+)?(?:[-+~][\w.+~-]+)?)(?:$|[\s,"])`)

// unknownVersion is recorded for a user's binary that does not report a version.
const unknownVersion = "unknown"

// userVersions asks the user's binaries for their versions. They run in a sandbox with the node's
// libraries, because the host may be unable to run them, and Go's build information omits the linker
// flags that set a version.
func (b *builder) userVersions(ctx context.Context, p *parts) (map[string]string, error) {
	versions := map[string]string{}
	for _, prog := range b.r.Programs {
		if prog.Kind != nodeimage.KindFile {
			continue
		}
		output, err := b.versionOutput(ctx, p, prog)
		if err != nil {
			return nil, err
		}
		versions[prog.Name] = versionIn(string(output))
		if versions[prog.Name] == unknownVersion {
			b.opts.Reporter.Note("%s does not report a version, so the manifest lists it as %s", prog.Name, unknownVersion)
		}
	}
	return versions, nil
}

func (b *builder) versionOutput(ctx context.Context, p *parts, prog nodeimage.Program) ([]byte, error) {
	const file = "output"
	args := []string{"sh", "-c", askVersion, inputDir + "/" + prog.Name}
	args = append(args, strings.Fields(cmp.Or(versionArgs[prog.Name], "--version"))...)
	dir, err := b.step(ctx, "version-"+prog.Name, []any{prog.Digest, args}, func(dir string) error {
		var output bytes.Buffer
		run := SandboxRun{Name: "version", Args: args, Inputs: inputFiles(map[string]string{prog.Name: prog.Path}), Stdout: &output}
		if err := b.runOn(ctx, []*fileLayer{p.roots[nodeRoot].layer}, run); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, file), output.Bytes(), 0o644)
	})
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(dir, file))
}

// versionIn returns the version in the first line of a binary's output, after any heading. Later lines
// have the versions of libraries and protocols.
func versionIn(output string) string {
	for line := range strings.Lines(output) {
		if match := printedVersion.FindStringSubmatch(line); match != nil {
			return "v" + match[1]
		}
		if !strings.HasSuffix(line, ":\n") {
			break
		}
	}
	return unknownVersion
}
