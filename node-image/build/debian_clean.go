package build

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// dropped matches the paths to omit: files that nodes do not need, and files that leak build host
// details such as proxy URLs. dpkg could exclude the documentation itself, but mmdebstrap would
// then start Python for every package.
var dropped = regexp.MustCompile(`^(dev/.+|etc/apt/sources\.list|etc/apt/apt\.conf\.d/99mmdebstrap|etc/dpkg/dpkg\.cfg\.d/99mmdebstrap|` +
	`var/lib/apt/.+|var/cache/(apt|debconf|ldconfig)/.+|var/log/.+|etc/hostname|etc/resolv\.conf|etc/fstab|usr/share/(doc|man|info|locale|lintian|bash-completion)/.+|(etc|usr/lib)/udev/hwdb\..+|run/.+|tmp/.+|var/lib/dpkg/.*-old|` +
	`usr/lib/[^/]+/gconv/.+|usr/share/zoneinfo/(right|posix)/.+)$`)

// cleanRoot converts a root file system tarball to an image layer in dir, and lists its Debian
// packages in dir/packages.json. The last argument is a regexp of additional paths to omit.
func cleanRoot(ctx context.Context, raw, dir, without string) error {
	unwanted, err := regexp.Compile("^(" + without + ")$")
	if err != nil {
		return err
	}
	in, err := os.Open(raw)
	if err != nil {
		return err
	}
	defer in.Close()
	var packages []nodespec.PackageRecord
	err = writeLayer(dir, func(w *layerWriter) {
		w.fail(tarstream.Drain(bufio.NewReaderSize(in, 1<<20), func(h *tar.Header, r io.Reader) error {
			found, err := copyCleaned(w, h, r, unwanted)
			if h.Name == "./"+dpkgStatus && len(found) > 0 {
				packages = found // dpkg's status file takes precedence over changelogs
			} else {
				packages = append(packages, found...)
			}
			return errors.Join(err, ctx.Err())
		}))
	})
	if err != nil {
		return err
	}
	if len(packages) == 0 {
		return fmt.Errorf("no package metadata found in %s", filepath.Base(raw))
	}
	return writeJSON(filepath.Join(dir, packagesFile), packages)
}

// copyCleaned copies a tar entry to w unless its path is excluded. If the entry is dpkg's status
// file or a package changelog, it also returns the Debian packages listed there.
func copyCleaned(w *layerWriter, h *tar.Header, r io.Reader, unwanted *regexp.Regexp) ([]nodespec.PackageRecord, error) {
	name := strings.Trim(strings.TrimPrefix(h.Name, "./"), "/")
	if name == "" || name == "." {
		return nil, nil
	}
	if h.Typeflag == tar.TypeLink {
		h.Linkname = strings.TrimPrefix(h.Linkname, "./")
	}
	var found []nodespec.PackageRecord
	if name == dpkgStatus || extractedLog.MatchString(name) {
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		if found, err = readPackages(name, data); err != nil {
			return nil, err
		}
		r = bytes.NewReader(data)
	}
	if dropped.MatchString(name) && !isLicense(name, h) || unwanted.MatchString(name) {
		return found, nil
	}
	if name == "etc/machine-id" { // generated separately in each node
		h.Size, r = 0, bytes.NewReader(nil)
	}
	w.entry(h, name, r)
	return found, w.err
}

// isLicense reports whether an entry is a package's copyright file, its doc directory, or a link to
// a doc directory. These entries are required for redistribution.
func isLicense(name string, h *tar.Header) bool {
	rest, ok := strings.CutPrefix(name, "usr/share/doc/")
	_, file, below := strings.Cut(rest, "/")
	return ok && (file == "copyright" || !below && h.Typeflag != tar.TypeReg)
}

const dpkgStatus = "var/lib/dpkg/status"

// extractedLog matches the changelog that every Debian package ships. If a package is extracted but
// not installed, its version is read from this changelog.
var extractedLog = regexp.MustCompile(`^usr/share/doc/([^/]+)/changelog\.Debian\.gz$`)

func readPackages(name string, data []byte) ([]nodespec.PackageRecord, error) {
	if name == dpkgStatus {
		return parseStatus(string(data)), nil
	}
	zr, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(zr).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	f := strings.Fields(line)
	if len(f) < 2 {
		return nil, nil
	}
	return []nodespec.PackageRecord{{Name: extractedLog.FindStringSubmatch(name)[1], Version: strings.Trim(f[1], "()")}}, nil
}

// parseStatus returns the installed packages in dpkg's status file.
func parseStatus(text string) []nodespec.PackageRecord {
	var out []nodespec.PackageRecord
	for _, stanza := range strings.Split(text, "\n\n") {
		var p nodespec.PackageRecord
		installed := false
		for _, line := range strings.Split(stanza, "\n") {
			switch key, value, _ := strings.Cut(line, ": "); key {
			case "Package":
				p.Name = value
			case "Version":
				p.Version = value
			case "Status":
				installed = strings.HasSuffix(value, " installed")
			}
		}
		if installed && p.Name != "" {
			out = append(out, p)
		}
	}
	return out
}
