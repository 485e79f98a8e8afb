package pool

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/internal/base/encode"
)

const kubeconfigSuffix = ".kubeconfig"

// leaseFiles is the directory in the cache with the parts of a client's leases that other clients must
// neither read nor set.
type leaseFiles struct{ dir string }

// leaseFile describes a lease of this client. It stays until the holder has released the lease, so a
// holder whose file has no matching record knows that it has lost the lease.
type leaseFile struct {
	Name   string `json:"name"`
	ID     string `json:"id"`
	Holder string `json:"holder,omitempty"`
	// Evidence is the directory for the diff and logs. It stays set if the holder exits without a
	// release, until they are saved.
	Evidence string `json:"evidence,omitempty"`
	// Test is the name of the test that holds the lease, if it gave one.
	Test string `json:"test,omitempty"`
	// Lost says why the lease was lost. It outlives the record, which is deleted with the cluster.
	Lost string `json:"lost,omitempty"`
	// Kubeconfig is set instead if the file belongs to a background reset, which has read it so that the
	// next lease need not.
	Kubeconfig []byte `json:"kubeconfig,omitempty"`
	// Recipe is set if the background process must create the cluster again after the lease.
	Recipe *recipe `json:"recipe,omitempty"`

	written time.Time
}

// isForNextUser reports whether the process that reserves the cluster next needs the file.
func (f leaseFile) isForNextUser() bool {
	return f.Evidence != "" || f.Kubeconfig != nil || f.Recipe != nil
}

// path drops any directory from its arguments, which may come from another client's record.
func (d leaseFiles) path(name, id, suffix string) string {
	return filepath.Join(d.dir, filepath.Base(name+"."+id+suffix))
}

// kubeconfig returns a path that is unique to the lease, so that a process cannot open it again after
// the cluster is leased to someone else.
func (d leaseFiles) kubeconfig(name, id string) string { return d.path(name, id, kubeconfigSuffix) }

// of returns the file of r's last lease, or the zero value if that lease was not this client's.
func (d leaseFiles) of(r record) leaseFile {
	f, _ := d.read(d.path(r.Name, r.Lease, ".json"))
	return f
}

func (d leaseFiles) read(path string) (f leaseFile, ok bool) {
	info, err := os.Stat(path)
	if err != nil {
		return f, false
	}
	f.written = info.ModTime()
	text, err := os.ReadFile(path)
	return f, err == nil && json.Unmarshal(text, &f) == nil
}

func (d leaseFiles) all() []leaseFile {
	names, _ := fs.Glob(os.DirFS(d.dir), "*.json") // the pattern is valid
	var all []leaseFile
	for _, name := range names {
		if f, ok := d.read(filepath.Join(d.dir, name)); ok {
			all = append(all, f)
		}
	}
	return all
}

func (d leaseFiles) save(f leaseFile) error {
	return writeFile(d.path(f.Name, f.ID, ".json"), encode.JSON(f))
}

// end removes the kubeconfig of a lease that has ended, and keeps f only if it still has a purpose.
func (d leaseFiles) end(f leaseFile) error {
	if f.Holder == "" && !f.isForNextUser() {
		d.remove(f)
		return nil
	}
	d.removeKubeconfig(f)
	return d.save(f)
}

func (d leaseFiles) removeKubeconfig(f leaseFile) { os.Remove(d.kubeconfig(f.Name, f.ID)) }

func (d leaseFiles) remove(f leaseFile) {
	d.removeKubeconfig(f)
	os.Remove(d.path(f.Name, f.ID, ".json"))
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("creating the pool directory: %w", err)
	}
	return atomicwriter.WriteFile(path, data, 0o600)
}
