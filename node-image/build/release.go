package build

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// published downloads a released binary and returns the cache directory that holds it.
func (d *fetcher) published(ctx context.Context, prog *nodeimage.Program) (string, error) {
	inputs := struct {
		URL, Digest string
		Sums        *nodeimage.SumFile
	}{prog.URL, prog.Digest, prog.Sums}
	from, err := d.download(ctx, prog.URL, inputs, func() (digest.Digest, error) { return d.expectedDigest(ctx, prog) })
	if err != nil {
		return "", err
	}
	return d.step(ctx, "release-"+prog.Name, prog, func(dir string) error {
		file := filepath.Join(dir, prog.Name)
		if prog.Member != "" {
			return unpackMember(from, prog.Member, file)
		}
		if err := os.Chmod(from, 0o755); err != nil {
			return err
		}
		return os.Link(from, file)
	})
}

// download fetches url into the cache, keyed by inputs, and returns the file's path. On a cache
// miss, it calls expected() to get the digest that the file must have.
func (d *fetcher) download(ctx context.Context, url string, inputs any, expected func() (digest.Digest, error)) (string, error) {
	return d.downloadOnce(ctx, cache.OutputName("download-"+path.Base(url), inputs), 0, func(to string, progress download.Progress) error {
		want, err := expected()
		if err != nil {
			return err
		}
		return d.opts.Downloads.File(ctx, url, want, to, progress)
	})
}

// downloadOnce returns the path of a cached download, calling transfer to fetch it if necessary.
func (d *fetcher) downloadOnce(ctx context.Context, output string, size int64, transfer func(to string, progress download.Progress) error) (string, error) {
	const name = "file"
	dir, err := d.cache.Get(ctx, output, func(dir string) error {
		if err := d.transfers.run(size, func(progress download.Progress) error { return transfer(d.resumable(output), progress) }); err != nil {
			return err
		}
		return os.Rename(d.resumable(output), filepath.Join(dir, name))
	})
	return filepath.Join(dir, name), err
}

// downloadDigest is like download, for a file whose digest is known.
func (d *fetcher) downloadDigest(ctx context.Context, url string, want digest.Digest) (string, error) {
	return d.download(ctx, url, want, func() (digest.Digest, error) { return want, nil })
}

// resumable returns the temporary path for downloading a cache entry. The path is the same in every
// run, so that an interrupted download can resume. The cache entry's lock also protects this file.
func (d *fetcher) resumable(output string) string {
	return filepath.Join(d.cache.Dir, "tmp", output)
}

// expectedDigest returns the pinned digest of a released binary. If no digest is pinned, it reads
// the digest from upstream's checksum file.
func (d *fetcher) expectedDigest(ctx context.Context, prog *nodeimage.Program) (digest.Digest, error) {
	if prog.Digest != "" {
		return digest.Parse(prog.Digest)
	}
	if prog.Sums == nil {
		return "", nodeimage.Unpinned(prog)
	}
	text, err := d.opts.Downloads.Text(ctx, prog.Sums.URL)
	if err != nil {
		return "", err
	}
	signed := prog.Sums.Signature != ""
	if signed {
		if text, err = d.verified(ctx, prog.Sums, text); err != nil {
			return "", err
		}
	}
	sum, err := findSum(string(text), path.Base(prog.URL), signed)
	if err != nil {
		return "", &download.ChecksumError{What: prog.Sums.URL, Err: err}
	}
	return sum, nil
}

// findSum returns the sha256 or sha512 that a checksum file lists for name. An unsigned file may
// hold a bare checksum. A signed file must include the name, so that an attacker cannot substitute
// the signed checksum of a different release.
func findSum(text, name string, signed bool) (digest.Digest, error) {
	if f := strings.Fields(text); len(f) == 1 && !signed {
		text = f[0] + " " + name
	}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) != 2 || path.Base(strings.TrimPrefix(f[1], "*")) != name {
			continue
		}
		for _, algorithm := range []digest.Algorithm{digest.SHA256, digest.SHA512} {
			if algorithm.Validate(f[0]) == nil {
				return digest.NewDigestFromEncoded(algorithm, f[0]), nil
			}
		}
	}
	return "", fmt.Errorf("no checksum for %s", name)
}
