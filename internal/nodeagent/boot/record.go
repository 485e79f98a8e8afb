package boot

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// Record is one line of nodespec.BootRecord.
type Record struct {
	Name  string    `json:"name"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
	Error string    `json:"error,omitempty"`
}

// record appends a step's timing to the boot record. Errors are ignored, so they never fail the
// boot.
func (m *Machine) record(step string, start time.Time, err error) {
	r := Record{Name: step, Start: start, End: time.Now()}
	if err != nil {
		r.Error = err.Error()
	}
	line, jerr := json.Marshal(r)
	file := m.path(nodespec.BootRecord)
	if jerr != nil || os.MkdirAll(filepath.Dir(file), 0o755) != nil {
		return
	}
	f, oerr := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if oerr != nil {
		return
	}
	defer f.Close()
	// A failed write only leaves a gap in the trace.
	_, _ = f.Write(append(line, '\n'))
}
