package report

import (
	"bytes"
	"cmp"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// evidenceFiles is the maximum number of diagnostic files listed per attempt.
const evidenceFiles = 100

// evidence describes a failed attempt's directory of diagnostic files, for the HTML page.
type evidence struct {
	Folder string
	Link   string // empty if the page must not link to the directory
	Files  []evidenceFile
	More   int // number of files not listed
	// Problem explains why the directory could not be listed, or is empty.
	Problem string
}

type evidenceFile struct {
	Name   string // relative to the evidence directory
	Link   string
	Size   string
	Text   string // contents, for small files only
	Inline bool
	Open   bool // expanded by default
}

// fileRank moves these files to the top of the listing. Lower ranks come first.
var fileRank = map[string]int{"again.sh": -2, "summary.txt": -1}

// readEvidence lists an attempt's diagnostic files and inlines the small ones. It returns nil if
// the attempt has no diagnostics directory.
func readEvidence(root fs.FS, dir string, budget *int64) *evidence {
	if dir == "" {
		return nil
	}
	e := &evidence{Folder: dir}
	// The report is untrusted input, so never read or link to files outside its directory.
	if !fs.ValidPath(path.Clean(dir)) {
		e.Problem = "outside the report directory"
		return e
	}
	dir = path.Clean(dir)
	e.Link = link(dir + "/")
	if root == nil {
		return e
	}
	var files []string
	err := fs.WalkDir(root, dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		e.Problem = "could not be read: " + err.Error()
	} else if len(files) == 0 {
		e.Problem = "the directory is empty"
	}
	if page := path.Join(dir, "index.html"); slices.Contains(files, page) { // it lists the other files
		e.Link = link(page)
		files = xslices.Filter(files, func(name string) bool { return path.Dir(name) == dir && fileRank[path.Base(name)] < 0 })
	}
	slices.SortStableFunc(files, func(a, b string) int { return cmp.Compare(fileRank[path.Base(a)], fileRank[path.Base(b)]) })
	e.More = max(0, len(files)-evidenceFiles)
	e.Files = xslices.Map(files[:len(files)-e.More], func(name string) evidenceFile { return readFile(root, dir, name, budget) })
	return e
}

func readFile(root fs.FS, dir, name string, budget *int64) evidenceFile {
	f := evidenceFile{Name: strings.TrimPrefix(name, dir+"/"), Link: link(name), Size: "?"}
	info, err := fs.Stat(root, name)
	if err != nil {
		return f
	}
	f.Size = status.Size(info.Size())
	if info.Size() == 0 || info.Size() > min(pageEvidence, *budget) {
		return f
	}
	data, err := fs.ReadFile(root, name)
	if err != nil || bytes.IndexByte(data, 0) >= 0 {
		return f
	}
	f.Text, f.Inline, f.Open = plain(string(data)), true, fileRank[path.Base(name)] < 0
	*budget -= int64(len(data))
	return f
}

// link returns the relative URL of a path under the page's directory.
func link(name string) string { return (&url.URL{Path: name}).String() }
