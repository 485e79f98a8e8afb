package release

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/rogpeppe/go-internal/testscript"
)

// version is the git tag given to the temporary clones.
const version = "v0.0.1-test"

// TestRelease builds a release from HEAD twice, and runs every script in testdata against it.
func TestRelease(t *testing.T) {
	clone := release(t)
	images := nodeImages(t, clone)
	t.Run("reproducible", func(t *testing.T) { reproducible(t, clone) })
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			env.Vars = append(env.Vars, os.Environ()...) // Go and git have settings in HOME
			env.Setenv("VERSION", version)
			env.Setenv("ARCH", runtime.GOARCH)
			env.Setenv("REPOSITORY", clone)
			env.Setenv("DIST", filepath.Join(clone, "dist"))
			env.Setenv("KLUSTER_IMAGES", images)
			page := httptest.NewServer(releasePage(filepath.Join(env.WorkDir, "page")))
			env.Defer(page.Close)
			env.Setenv("PAGE", page.URL)
			return linkAction(env)
		},
		Condition: condition,
		Cmds:      map[string]func(*testscript.TestScript, bool, []string){"action": action},
	})
}

// condition answers [root], and whether the release has a target such as [darwin/arm64].
func condition(name string) (bool, error) {
	if name == "root" {
		return os.Geteuid() == 0, nil
	}
	targets := strings.Fields(os.Getenv("TARGETS"))
	return len(targets) == 0 || slices.Contains(targets, name), nil
}

// reproducible checks that the output does not depend on the directory, time zone or umask.
func reproducible(t *testing.T, clone string) {
	t.Helper()
	t.Setenv("TZ", "Pacific/Auckland")
	defer syscall.Umask(syscall.Umask(0o077))
	if first, second := sums(t, clone), sums(t, release(t)); second != first {
		t.Errorf("two releases of one tag differ:\n%s\n%s", first, second)
	}
}

// release builds a release in a temporary, tagged clone and returns the clone's directory.
func release(t *testing.T) string {
	t.Helper()
	clone := filepath.Join(t.TempDir(), "kluster")
	run(t, "git", "clone", "--quiet", "../..", clone)
	run(t, "git", "-C", clone, "tag", version)
	run(t, "make", "-C", clone, "release")
	return clone
}

// nodeImages publishes the images of the default Kubernetes version and returns their repository.
func nodeImages(t *testing.T, clone string) string {
	t.Helper()
	repository := newRepository(t)
	run(t, "make", "-C", clone, "build")
	versions := run(t, filepath.Join(clone, "bin", "kluster"), "get", "versions", "-o", "name")
	newest, _, _ := strings.Cut(versions, "\n")
	run(t, "make", "-C", clone, "release-images", "IMAGES="+repository, "VERSIONS="+newest)
	if _, err := crane.Head(repository + ":" + newest + "-" + runtime.GOARCH); err != nil {
		t.Errorf("the tag for release-index is missing: %v", err)
	}
	return repository
}

// newRepository starts a registry for the duration of the test and returns a repository in it.
func newRepository(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(registry.New(
		registry.WithBlobHandler(registry.NewDiskBlobHandler(t.TempDir())),
		registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)),
	))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://") + "/kluster/node"
}

func sums(t *testing.T, clone string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(clone, "dist", "checksums.txt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// run returns the standard output of a command that must succeed.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s%s", name, args, err, out, &stderr)
	}
	return string(out)
}

// releasePage serves files through a redirect, as GitHub does.
func releasePage(dir string) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/files/", http.StripPrefix("/files/", http.FileServer(http.Dir(dir))))
	mux.HandleFunc("/download/", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/files"+r.URL.Path, http.StatusFound)
	})
	return mux
}
