package clusterconfig

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

var propagations = []string{"None", "HostToContainer", "Bidirectional"}

func mounts(w *rawConfig, specs []v1alpha1.Mount, field string, o Options, p *problems) []Mount {
	var out []Mount
	for i, m := range specs {
		at := item(field, i)
		oneOf("propagation", m.Propagation, propagations, at+".propagation", p)
		target := containerPath(m.ContainerPath, at+".containerPath", p)
		if slices.ContainsFunc(out, func(o Mount) bool { return o.ContainerPath == target }) {
			p.add(at+".containerPath", "", "duplicate mount path %s", shorten(target))
		}
		m.HostPath, m.ContainerPath = hostPath(w, m.HostPath, at+".hostPath", o, p), target
		if w.kind && m.HostPath != "" && o.PathExists != nil && !o.PathExists(m.HostPath) {
			w.note("warning: " + m.HostPath + " does not exist on this host; if Docker's host lacks it too, Docker creates it as a directory")
		}
		out = append(out, Mount(m))
	}
	return out
}

// systemDirs are the system directories that a node needs in order to boot.
var systemDirs = []string{
	"/bin", "/sbin", "/lib", "/lib64", "/usr", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/local", "/usr/local/bin", "/usr/local/sbin", "/etc", "/opt",
}

func containerPath(written, field string, p *problems) string {
	clean := path.Clean(written)
	switch {
	case slices.Contains(systemDirs, clean):
		p.add(field, "mount a file or subdirectory under it instead", "cannot mount over the node's system directory %s", clean)
	case written == "":
		p.add(field, "", "is required")
	case !path.IsAbs(written) || clean == "/":
		p.add(field, "", "must be an absolute path other than /, not %q", shorten(written))
	}
	return clean
}

// hostPath resolves a mount's host path and expands "~/" to the home directory. In a kluster file,
// the path must be absolute and exist. In a kind file, it may be relative to the working directory,
// and the container engine creates it if necessary.
func hostPath(w *rawConfig, written, field string, o Options, p *problems) string {
	if below, ok := strings.CutPrefix(written, "~/"); ok {
		home, err := os.UserHomeDir()
		if err != nil {
			p.add(field, "use an absolute path", "%v", err)
		}
		written = filepath.Join(home, below)
	}
	switch {
	case written == "":
		p.add(field, "", "is required")
		return ""
	case filepath.IsAbs(written):
		if !w.kind && o.PathExists != nil && !o.PathExists(written) {
			p.add(field, "create it first", "%s does not exist", shorten(written))
		}
		return filepath.Clean(written)
	case !w.kind:
		p.add(field, "", "must be an absolute path, not %q", shorten(written))
		return ""
	}
	absolute, err := filepath.Abs(filepath.Join(o.WorkDir, written))
	if err != nil {
		p.add(field, "use an absolute path", "%v", err)
	}
	return absolute
}
