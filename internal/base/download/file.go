package download

import (
	"cmp"
	"context"
	_ "crypto/sha256" // go-digest only uses hashes that are linked in
	_ "crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/opencontainers/go-digest"
)

// Progress reports the bytes transferred and the total size. total is 0 until it is known.
type Progress func(done, total int64)

// textLimit is the largest response that Text accepts.
const textLimit = 1 << 20

// File downloads a URL to path. The file is created only once its content matches the digest. If
// the digest is empty, the caller must verify the content. An interrupted download remains in
// path+".partial" and is resumed by the next call. The caller must hold a lock on path.
func (c *Client) File(ctx context.Context, url string, want digest.Digest, path string, progress Progress) error {
	from, err := c.fileSource(url)
	if err != nil {
		return err
	}
	return c.save(ctx, from, want, 0, path, progress)
}

// Text downloads a small file, such as a checksum or a version marker.
func (c *Client) Text(ctx context.Context, url string) ([]byte, error) {
	from, err := c.fileSource(url)
	if err != nil {
		return nil, err
	}
	return c.read(ctx, from, textLimit, "")
}

func (c *Client) fileSource(address string) (source, error) {
	u, err := c.Upstream.locate(address)
	if err != nil {
		return source{}, err
	}
	return source{name: display(u), get: func(ctx context.Context, offset int64) (*http.Response, error) {
		return get(ctx, guard{c}, u.String(), "", offset)
	}}, c.begin(display(u))
}

// read downloads a file into memory and verifies it. If no digest is given, it uses the registry's
// Docker-Content-Digest header, when present.
func (c *Client) read(ctx context.Context, from source, limit int64, want digest.Digest) (data []byte, err error) {
	err = c.retry(ctx, from, func(func()) error {
		resp, err := from.get(ctx, 0)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return statusError(resp.StatusCode)
		}
		if data, err = io.ReadAll(io.LimitReader(resp.Body, limit+1)); err != nil {
			return err
		}
		if int64(len(data)) > limit {
			return fmt.Errorf("the response is larger than %d MiB", limit>>20)
		}
		expected := cmp.Or(want, digest.Digest(resp.Header.Get("Docker-Content-Digest")))
		if err := expected.Validate(); err != nil {
			if want == "" {
				return nil
			}
			return err
		}
		return compare(from.name, expected.Algorithm().FromBytes(data), expected)
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

func compare(what string, got, want digest.Digest) error {
	if got == want {
		return nil
	}
	return &ChecksumError{What: what, Err: fmt.Errorf("its %s is %s, expected %s", want.Algorithm(), got.Encoded(), want.Encoded())}
}

// save downloads a file to path. The size parameter is 0 if the size is unknown.
func (c *Client) save(ctx context.Context, from source, want digest.Digest, size int64, path string, progress Progress) error {
	if err := want.Validate(); want != "" && err != nil {
		return fmt.Errorf("invalid digest %q for %s: %w", want, from.name, err)
	}
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	file, err := os.OpenFile(path+".partial", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	t := &transfer{from: from, file: file, want: want, size: size, total: size, progress: progress}
	err = t.run(ctx, c)
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		return os.Rename(file.Name(), path)
	}
	if want == "" || t.done == 0 || errors.As(err, new(*ChecksumError)) {
		os.Remove(file.Name())
	}
	return err
}

// transfer is the state of a partial file.
type transfer struct {
	from     source
	file     *os.File
	want     digest.Digest
	size     int64
	progress Progress

	hash      hash.Hash
	done      int64
	total     int64
	furthest  int64 // highest offset reached in this run
	inherited bool  // the file starts with bytes from an earlier run
	advanced  func()
}

func (t *transfer) run(ctx context.Context, c *Client) error {
	if err := t.adopt(); err != nil {
		return err
	}
	if t.inherited && t.verify() == nil {
		t.total = t.done
		t.report()
		return nil
	}
	return c.retry(ctx, t.from, func(advanced func()) error {
		t.advanced = advanced
		if err := t.fetch(ctx); err != nil {
			return err
		}
		if err := t.verify(); err == nil || !t.inherited {
			return err
		}
		// The bytes from the earlier run may be corrupt, so start over.
		t.furthest = 0
		if err := t.refetch(ctx); err != nil {
			return err
		}
		return t.verify()
	})
}

// adopt resumes a partial download. Without a digest to verify the old bytes, it starts over.
func (t *transfer) adopt() (err error) {
	if t.want == "" {
		t.hash = digest.Canonical.Hash()
		return t.reset()
	}
	t.hash = t.want.Algorithm().Hash()
	t.done, err = io.Copy(t.hash, t.file)
	t.inherited = t.done > 0
	return err
}

func (t *transfer) reset() error {
	t.hash.Reset()
	t.done, t.inherited = 0, false
	return t.file.Truncate(0)
}

func (t *transfer) refetch(ctx context.Context) error {
	if err := t.reset(); err != nil {
		return err
	}
	return t.fetch(ctx)
}

// fetch requests the missing bytes and appends them.
func (t *transfer) fetch(ctx context.Context) error {
	resp, err := t.from.get(ctx, t.done)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch code := resp.StatusCode; {
	case code == http.StatusOK:
		if err := t.reset(); err != nil {
			return err
		}
	case code == http.StatusPartialContent && strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", t.done)):
	case t.done > 0 && (code == http.StatusPartialContent || code == http.StatusRequestedRangeNotSatisfiable):
		return t.refetch(ctx)
	default:
		return statusError(code)
	}
	var body io.Reader = resp.Body
	if t.size > 0 {
		body = io.LimitReader(body, t.size-t.done+1) // the extra byte makes an oversized body fail verification
	} else if resp.ContentLength >= 0 {
		t.total = t.done + resp.ContentLength
	}
	t.report()
	if _, err := io.Copy(t, body); err != nil {
		return err
	}
	if resp.ContentLength < 0 && t.done < t.size {
		return &transient{error: errTruncated}
	}
	return nil
}

func (t *transfer) Write(p []byte) (int, error) {
	n, err := t.file.WriteAt(p, t.done)
	t.hash.Write(p[:n])
	t.done += int64(n)
	if t.done > t.furthest {
		t.furthest = t.done
		t.advanced()
	}
	t.report()
	return n, err
}

func (t *transfer) report() {
	if t.progress != nil {
		t.progress(t.done, t.total)
	}
}

func (t *transfer) verify() error {
	if t.want == "" {
		return nil
	}
	return compare(t.from.name, digest.NewDigest(t.want.Algorithm(), t.hash), t.want)
}
