package archtest

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kluster-project/kluster/internal/base/manual"
)

const root = "../.."

var (
	repository = os.DirFS(root)

	codeBlock      = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan       = regexp.MustCompile("`[^`\n]*`")
	markdownLink   = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	markdownTitle  = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor    = regexp.MustCompile(`[^\pL\pN _-]`)
	repositoryPath = regexp.MustCompile("`((?:cmd|configs|docs|e2e|hack|internal|node-image|provider)/[^` ]+)`")
)

func readPage(t *testing.T, files fs.FS, name string) string {
	t.Helper()
	data, err := fs.ReadFile(files, name)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(data), "")
}

func findPages(t *testing.T, patterns ...string) []string {
	t.Helper()
	var pages []string
	for _, pattern := range patterns {
		found, err := fs.Glob(repository, pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		pages = append(pages, found...)
	}
	return pages
}

// anchors returns the anchors that GitHub generates for a page's headings.
func anchors(page string) []string {
	var found []string
	seen := map[string]int{}
	for _, heading := range markdownTitle.FindAllStringSubmatch(page, -1) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			found = append(found, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			found = append(found, anchor)
		}
		seen[anchor]++
	}
	return found
}

// brokenLinks returns the relative links in a page whose file or heading does not exist.
func brokenLinks(t *testing.T, files fs.FS, name string) []string {
	t.Helper()
	var broken []string
	text := codeSpan.ReplaceAllString(readPage(t, files, name), "")
	for _, match := range markdownLink.FindAllStringSubmatch(text, -1) {
		link := match[1]
		if strings.Contains(link, "://") {
			continue
		}
		file, anchor, hasAnchor := strings.Cut(link, "#")
		target := name
		if file != "" {
			target = path.Join(path.Dir(name), file)
		}
		if _, err := fs.Stat(files, target); err != nil || hasAnchor && !slices.Contains(anchors(readPage(t, files, target)), anchor) {
			broken = append(broken, link)
		}
	}
	return broken
}

func TestDocsLinks(t *testing.T) {
	for _, page := range findPages(t, "*.md", "*/*.md", "docs/*/*.md") {
		for _, link := range brokenLinks(t, repository, page) {
			t.Errorf("%s: broken link %s", page, link)
		}
	}
}

func TestDocsLinkCheckFindsBrokenLinks(t *testing.T) {
	files := fstest.MapFS{
		"README.md": {Data: []byte("# Before v1.31: `--flag`\n## Twice\n## Twice\n```sh\n# comment\n```\n")},
		"docs/page.md": {Data: []byte(strings.Join([]string{
			"# Title",
			"[ok](../README.md#before-v131---flag) [ok](../README.md#twice-1) [ok](#title) [ok](../docs) [ok](https://example.com/x)",
			"`[code](span.md)`",
			"```\n[code](block.md)\n```",
			"[bad](README.md) ![bad](missing.png) [bad](#twice) [`bad`](../README.md#comment)",
		}, "\n"))},
	}
	want := []string{"README.md", "missing.png", "#twice", "../README.md#comment"}
	if got := brokenLinks(t, files, "docs/page.md"); !slices.Equal(got, want) {
		t.Errorf("broken links = %q, want %q", got, want)
	}
}

func TestDocsSiteListsEveryPage(t *testing.T) {
	nav := readPage(t, repository, "mkdocs.yml")
	for _, page := range findPages(t, "docs/*.md") {
		if !strings.Contains(nav, ": "+path.Base(page)+"\n") {
			t.Errorf("%s is missing from the nav in mkdocs.yml", page)
		}
	}
}

func TestDocsArchitectureMatchesTheTree(t *testing.T) {
	const name = "docs/architecture.md"
	page := readPage(t, repository, name)
	for _, match := range repositoryPath.FindAllStringSubmatch(page, -1) {
		if _, err := fs.Stat(repository, match[1]); err != nil {
			t.Errorf("%s mentions %s, which does not exist", name, match[1])
		}
	}
	entries, err := fs.ReadDir(repository, "internal")
	if err != nil {
		t.Fatal(err)
	}
	picture := readPage(t, repository, "docs/images/architecture.svg")
	for _, entry := range entries {
		if entry.IsDir() && !strings.Contains(picture, ">internal/"+entry.Name()+"<") {
			t.Errorf("the picture lacks internal/%s", entry.Name())
		}
		if entry.IsDir() && !strings.Contains(page, "\n| `internal/"+entry.Name()+"` |") {
			t.Errorf("%s has no row for internal/%s", name, entry.Name())
		}
	}
}

func TestOnlyPackageManualLinksToTheManual(t *testing.T) {
	for dir, p := range packages(t) {
		for _, file := range p.GoFiles {
			name := path.Join(dir, file)
			if dir != "internal/base/manual" && strings.Contains(readPage(t, repository, name), "/main/docs") {
				t.Errorf("%s has its own link to the manual; use manual.Link", name)
			}
		}
	}
}

func TestLinksToTheManualResolve(t *testing.T) {
	for topic := manual.Contents + 1; manual.Link(topic) != ""; topic++ {
		link := strings.TrimPrefix(manual.Link(topic), manual.Link(manual.Contents)+"/")
		file, anchor, hasAnchor := strings.Cut(link, "#")
		page := readPage(t, repository, "docs/"+file)
		if hasAnchor && !slices.Contains(anchors(page), anchor) {
			t.Errorf("docs/%s has no heading for the link %s", file, link)
		}
	}
}

func TestPagesThatTheSourceNamesExist(t *testing.T) {
	mention := regexp.MustCompile(`\bdocs/[a-z0-9-]+\.md`)
	for dir, p := range packages(t) {
		for _, file := range p.GoFiles {
			name := path.Join(dir, file)
			for _, page := range mention.FindAllString(readPage(t, repository, name), -1) {
				if _, err := fs.Stat(repository, page); err != nil {
					t.Errorf("%s mentions %s, which does not exist", name, page)
				}
			}
		}
	}
}
