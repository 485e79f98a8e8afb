package build

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

//go:embed apt.sh
var aptScript string

const debianHost = "https://deb.debian.org/"

// pockets are the apt suites of a Debian release: the release itself, updates and security. The
// last two disappear when the release reaches its end of life.
var pockets = []struct{ archive, suffix string }{{"debian", ""}, {"debian", "-updates"}, {"debian-security", "-security"}}

// installInEngine writes a root file system as a tar archive, by running apt in a Debian container.
// The container has no network: kluster downloads the packages itself, with the same proxy, CAs,
// retries and cache as every other download.
func (d *fetcher) installInEngine(ctx context.Context, r nodeimage.Root, packages []string, out string) error {
	base, err := d.pull(ctx, d.r.Base)
	if err != nil {
		return err
	}
	lists, sources, err := d.packageLists(ctx, r.Suite, filepath.Dir(out))
	if err != nil {
		return err
	}
	apt := func(mode, sources string, files map[string]string, stdout io.Writer) error {
		return d.runOn(ctx, base.layers, SandboxRun{
			// Pass the script in an environment variable. As an argument, it would clutter error messages.
			Name: "root-" + r.Name, Args: append([]string{"sh", "-euc", `eval "$KLUSTER_SCRIPT"`, "sh", mode}, packages...),
			Env: []string{"KLUSTER_SCRIPT=" + aptScript, "INPUT=" + inputDir, "SOURCES=" + sources}, Inputs: inputFiles(files), Stdout: stdout,
		})
	}
	mode := "install"
	if r.Extracted() && r.Name != nodeimage.BuilderRoot { // the C compiler needs a full install
		mode = "extract"
	}
	var plan bytes.Buffer
	if err := apt("plan-"+mode, sources, lists, &plan); err != nil {
		return err
	}
	debs, err := d.downloadPackages(ctx, plan.String())
	if err != nil {
		return err
	}
	f, err := os.Create(out)
	if err != nil {
		return err
	}
	return errors.Join(apt(mode, "", debs, f), f.Close())
}

// packageLists downloads the apt package indexes of a Debian release, and writes its InRelease
// files to dir. It returns the local files, keyed by repository path, and a sources.list for them.
func (d *fetcher) packageLists(ctx context.Context, suite, dir string) (files map[string]string, sources string, err error) {
	files = map[string]string{}
	index := "main/binary-" + d.r.Arch + "/Packages.xz"
	for i, pocket := range pockets {
		name := suite + pocket.suffix
		dist := path.Join(pocket.archive, "dists", name) + "/"
		release, err := d.opts.Downloads.Text(ctx, debianHost+dist+"InRelease")
		if i > 0 && errors.Is(err, download.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, "", err
		}
		url, sum, err := indexOf(string(release), index)
		if err != nil {
			return nil, "", &download.ChecksumError{What: debianHost + dist + "InRelease", Err: err}
		}
		if files[dist+index], err = d.downloadDigest(ctx, debianHost+dist+url, sum); err != nil {
			return nil, "", err
		}
		files[dist+"InRelease"] = filepath.Join(dir, name+".InRelease")
		if err := os.WriteFile(files[dist+"InRelease"], release, 0o644); err != nil {
			return nil, "", err
		}
		sources += fmt.Sprintf("deb copy:%s/%s %s main\n", inputDir, pocket.archive, name)
	}
	return files, sources, nil
}

// indexOf finds a package list in a release file. It prefers the list's by-hash path, which stays
// valid while the archive is updated.
func indexOf(release, index string) (url string, sum digest.Digest, err error) {
	for line := range strings.Lines(release) {
		if f := strings.Fields(line); len(f) == 3 && f[2] == index && nodeimage.SumForm.MatchString(f[0]) {
			if strings.Contains(release, "\nAcquire-By-Hash: yes") {
				index = path.Dir(index) + "/by-hash/SHA256/" + f[0]
			}
			return index, digest.NewDigestFromEncoded(digest.SHA256, f[0]), nil
		}
	}
	return "", "", fmt.Errorf("no sha256 listed for %s", index)
}

// plannedPackage matches a line of "apt-get --print-uris": URI, file name, size and sha256.
var plannedPackage = regexp.MustCompile(`^'copy:` + inputDir + `/(\S+)' ([^/\s]+\.deb) \d+ SHA256:([0-9a-f]{64})$`)

// downloadPackages downloads the packages that apt listed, and returns their paths keyed by name.
func (d *fetcher) downloadPackages(ctx context.Context, plan string) (map[string]string, error) {
	var planned [][]string
	for line := range strings.SplitSeq(strings.TrimSpace(plan), "\n") {
		m := plannedPackage.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("unexpected line in apt's list of packages: %q", line)
		}
		planned = append(planned, m)
	}
	var mu sync.Mutex
	files := map[string]string{}
	end := d.transfers.hold()
	err := xslices.Parallel(ctx, planned, func(ctx context.Context, m []string) error {
		file, err := d.downloadDigest(ctx, debianHost+m[1], digest.NewDigestFromEncoded(digest.SHA256, m[3]))
		mu.Lock()
		defer mu.Unlock()
		files[m[2]] = file
		return err
	})
	end(err)
	return files, err
}
