package kubernetes

import (
	"archive/tar"
	"bytes"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// tree holds the files of a tar archive, keyed by absolute path.
type tree map[string]entry

type entry struct {
	*tar.Header
	data []byte
}

func readTree(archive []byte, dir string) (tree, error) {
	t := tree{}
	err := tarstream.Each(bytes.NewReader(archive), func(h *tar.Header, r io.Reader) error {
		data, err := io.ReadAll(r)
		t[path.Join(dir, h.Name)] = entry{h, data}
		return err
	})
	return t, err
}

// archive returns t's files as a tar archive, with names relative to the given directory.
func (t tree) archive(from string) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, file := range slices.Sorted(maps.Keys(t)) {
		e := t[file]
		e.Name, e.Format = strings.TrimPrefix(file[len(from):], "/"), tar.FormatPAX
		if e.Typeflag == tar.TypeDir {
			e.Name += "/"
		}
		if err := w.WriteHeader(e.Header); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

// merge adds files under dir to the tar archive stored in a node's Secret. Set pending if the files
// are not on the node's disk yet. They then get a higher serial number, which makes the node
// extract them on its next start.
func merge(stored []byte, dir string, archive []byte, pending bool) ([]byte, error) {
	all, err := readTree(stored, "/")
	if err != nil {
		return nil, err
	}
	more, err := readTree(archive, dir)
	if err != nil {
		return nil, err
	}
	last := 0
	for _, e := range all {
		serial, _ := strconv.Atoi(e.PAXRecords[nodespec.PodSerial]) // 0 if unset
		last = max(last, serial)
	}
	for file, e := range more {
		if old, had := all[file]; pending {
			e.PAXRecords = map[string]string{nodespec.PodSerial: strconv.Itoa(last + 1)}
		} else if had {
			e.PAXRecords = old.PAXRecords
		}
		all[file] = e
	}
	return all.archive("/")
}

// extract returns a tar stream of one file or directory from the archive in a node's Secret.
func extract(stored []byte, file string) ([]byte, error) {
	all, err := readTree(stored, "/")
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(all, func(other string, _ entry) bool {
		return !strings.HasPrefix(other+"/", strings.TrimSuffix(file, "/")+"/")
	})
	if len(all) == 0 {
		return nil, provider.ErrNotFound
	}
	return all.archive(path.Dir(file))
}
