package clusterconfig

import (
	"cmp"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// maxReleaseName is Helm's limit for the length of a release name.
const maxReleaseName = 53

var (
	relativePath = regexp.MustCompile(`^\.\.?([/\\]|$)`)
	archiveName  = regexp.MustCompile(`\.(tar|tar\.gz|tgz)$`)
	// chartSuffix matches what follows the chart's name in "web:1.0.0" or "web-1.0.0.tgz".
	chartSuffix = regexp.MustCompile(`[:@].*|(-v?\d+\.\d+\.\d+.*)?\.tgz$`)
)

// prepareFromFlags appends --load, --manifest and --chart to the file's prepare section.
func (w *rawConfig) prepareFromFlags(f Flags, p *problems) {
	to := &w.Prepare
	for _, image := range f.Load {
		p.given(item("prepare.images", len(to.Images)), "--load")
		to.Images = append(to.Images, image)
	}
	for _, manifest := range f.Manifests {
		p.given(item("prepare.manifests", len(to.Manifests)), "--manifest")
		to.Manifests = append(to.Manifests, manifest)
	}
	for _, text := range f.Charts {
		p.given(item("prepare.charts", len(to.Charts)), "--chart")
		name, chart, named := strings.Cut(text, "=")
		if !named || strings.ContainsAny(name, `/\`) { // the "=" is part of a path or URL
			name, chart = "", text
		}
		to.Charts = append(to.Charts, v1alpha1.Chart{Name: name, Chart: chart})
	}
}

// prepareResolver validates the prepare section and makes its paths absolute.
type prepareResolver struct {
	o Options
	p *problems
}

func (r prepareResolver) resolve(in v1alpha1.Prepare) (out v1alpha1.Prepare) {
	for i, image := range in.Images {
		if image == "" || isPath(image) {
			image = r.path(image, item("prepare.images", i))
		}
		out.Images = append(out.Images, image)
	}
	if in.Pull != nil && *in.Pull {
		out.Pull = in.Pull
	}
	var releases []v1alpha1.Chart
	release := func(c v1alpha1.Chart, field string) v1alpha1.Chart {
		c = r.chart(c, field)
		if slices.ContainsFunc(releases, func(other v1alpha1.Chart) bool { return other.Name == c.Name && other.Namespace == c.Namespace }) {
			r.p.add(field+".name", "give each release its own name", "duplicate release %s in namespace %s", quote(c.Name), c.Namespace)
		}
		releases = append(releases, c)
		return c
	}
	for i, step := range in.Steps {
		field := item("prepare.steps", i)
		switch {
		case step.Manifest != "" && step.Chart == nil && step.Wait == nil:
			step.Manifest = r.path(step.Manifest, field+".manifest")
		case step.Manifest == "" && step.Chart != nil && step.Wait == nil:
			step.Chart = new(release(*step.Chart, field+".chart"))
		case step.Manifest == "" && step.Chart == nil && step.Wait != nil:
			step.Wait = new(r.wait(*step.Wait, field+".wait"))
		default:
			r.p.add(field, "", "must have exactly one of manifest, chart and wait")
		}
		out.Steps = append(out.Steps, step)
	}
	out.Manifests = r.paths(in.Manifests, "prepare.manifests")
	for i, chart := range in.Charts {
		out.Charts = append(out.Charts, release(chart, item("prepare.charts", i)))
	}
	for i, w := range in.Wait {
		out.Wait = append(out.Wait, r.wait(w, item("prepare.wait", i)))
	}
	return out
}

// waitCondition matches the values of "kubectl wait --for".
var waitCondition = regexp.MustCompile(`^(create|delete|condition=.+|jsonpath=.+)$`)

func (r prepareResolver) wait(w v1alpha1.Wait, field string) v1alpha1.Wait {
	if w.Resource == "" || strings.ContainsAny(w.Resource, " \t") {
		r.p.add(field+".resource", "", "must be TYPE/NAME or TYPE, such as deployment/db")
	}
	if !waitCondition.MatchString(w.For) {
		r.p.add(field+".for", "", "must be condition=NAME, jsonpath=EXPRESSION, create or delete")
	}
	if _, err := labels.Parse(w.Selector); err != nil {
		r.p.add(field+".selector", "", "%v", err)
	}
	if w.Selector != "" && strings.Contains(w.Resource, "/") {
		r.p.add(field+".selector", "omit the name from resource", "cannot be combined with the name of an object")
	}
	w.Namespace = r.namespace(w.Namespace, field+".namespace")
	return w
}

func (r prepareResolver) namespace(written, field string) string {
	name := cmp.Or(written, "default")
	if len(validation.IsDNS1123Label(name)) > 0 {
		r.p.add(field, "", "%s is not a valid namespace name", quote(name))
	}
	return name
}

func (r prepareResolver) chart(c v1alpha1.Chart, field string) v1alpha1.Chart {
	if c.Chart == "" {
		r.p.add(field+".chart", "", "is required")
		return c
	}
	switch {
	case c.Repo != "" && isPath(c.Chart):
		r.p.add(field+".repo", "omit repo, or set chart to a name in the repository", "cannot be combined with the path of a chart")
	case c.Repo == "" && r.isLocalChart(c.Chart, field):
		c.Chart = r.path(c.Chart, field+".chart")
	}
	c.Name = cmp.Or(c.Name, chartSuffix.ReplaceAllString(path.Base(filepath.ToSlash(c.Chart)), ""))
	if len(c.Name) > maxReleaseName || len(validation.IsDNS1123Subdomain(c.Name)) > 0 {
		r.p.add(field+".name", "set a name of at most 53 lowercase letters, digits and hyphens", "%s is not a valid release name", quote(c.Name))
	}
	c.Namespace = r.namespace(c.Namespace, field+".namespace")
	c.ValuesFiles = r.paths(c.ValuesFiles, field+".valuesFiles")
	if yaml.Unmarshal([]byte(c.Values), new(map[string]any)) != nil {
		r.p.add(field+".values", "list files in valuesFiles", "must be a YAML mapping")
	}
	return c
}

// isLocalChart reports whether a chart is a path. Like Helm, it reads "a/b" as a path if that
// exists, and as REPO/NAME otherwise.
func (r prepareResolver) isLocalChart(chart, field string) bool {
	if strings.Contains(chart, "://") {
		return false
	}
	return isPath(chart) || strings.Count(chart, "/") != 1 || r.o.PathExists != nil && r.o.PathExists(r.absolute(chart, field))
}

// isPath reports whether text is clearly a file path, rather than the name of an image or chart.
func isPath(text string) bool {
	return filepath.IsAbs(text) || relativePath.MatchString(text) || archiveName.MatchString(text)
}

func (r prepareResolver) paths(written []string, field string) (out []string) {
	for i, one := range written {
		out = append(out, r.path(one, item(field, i)))
	}
	return out
}

// path makes a path absolute and checks that it exists.
func (r prepareResolver) path(written, field string) string {
	absolute := r.absolute(written, field)
	switch {
	case written == "":
		r.p.add(field, "", "must not be empty")
	case strings.Contains(written, "://"):
		r.p.add(field, "download it first", "must be a local path, not the URL %s", quote(written))
	case r.o.PathExists != nil && !r.o.PathExists(absolute):
		r.p.add(field, "", "%s does not exist", absolute)
	}
	return absolute
}

// absolute makes a path absolute. A path from the configuration file is relative to that file's
// directory, and a path from a flag is relative to the working directory.
func (r prepareResolver) absolute(written, field string) string {
	if !filepath.IsAbs(written) {
		base := r.o.fileDir
		if fromFlag := r.p.displayName(field) != field; fromFlag {
			base = "."
		}
		base, err := filepath.Abs(base)
		if err != nil {
			r.p.add(field, "use an absolute path", "%v", err)
		}
		written = base + string(filepath.Separator) + written
	}
	return cleanAsTheOS(written)
}

// cleanAsTheOS is like filepath.Clean, but ".." leaves the target of a symbolic link, as it does
// when the OS opens the path.
func cleanAsTheOS(path string) string {
	const up = string(filepath.Separator) + ".."
	at := strings.LastIndex(path+string(filepath.Separator), up+string(filepath.Separator))
	if at < 0 {
		return filepath.Clean(path)
	}
	parent, err := filepath.EvalSymlinks(path[:at+len(up)])
	if err != nil {
		return filepath.Clean(path)
	}
	return filepath.Join(parent, path[at+len(up):])
}
