package boot

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Record holds the timing and error of one boot step.
type Record struct {
	Name  string    `json:"name"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
	Error string    `json:"error,omitempty"`
}

// record appends a step's timing to the file at nodespec.BootRecord. Write errors are ignored.
func (m *Machine) record(step string, start time.Time, err error) {
	r := Record{Name: step, Start: start, End: time.Now()}
	if err != nil {
		r.Error = err.Error()
	}
	file := m.path(nodespec.BootRecord)
	if os.MkdirAll(filepath.Dir(file), 0o755) != nil {
		return
	}
	if f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err == nil {
		defer f.Close()
		_ = json.NewEncoder(f).Encode(r) // a failed write only leaves a gap in the trace
	}
}
