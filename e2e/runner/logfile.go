package runner

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// rawLog returns the name of a log while the suite writes it. It is hidden, and only for its owner, because
// it is not yet redacted.
func rawLog(name string) string { return "." + name }

// openLog opens a log in the report directory for appending, and returns its size.
func (r *run) openLog(name string, mode os.FileMode) (*os.File, int64, error) {
	log, err := os.OpenFile(filepath.Join(r.Dir, name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, mode)
	if err != nil {
		return nil, 0, fmt.Errorf("opening the suite's log: %w", err)
	}
	size, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		log.Close()
		return nil, 0, fmt.Errorf("opening the suite's log: %w", err)
	}
	return log, size, nil
}

// moveRawLogs moves a round's logs to the end of LogFile. A killed run of bf07a588 has left longLogFile itself.
func (r *run) moveRawLogs() error {
	for _, name := range []string{rawLog(LogFile), rawLog(longLogFile), longLogFile} {
		if err := r.moveLog(name); err != nil {
			return fmt.Errorf("saving the suite's log: %w", err)
		}
	}
	return nil
}

func (r *run) moveLog(name string) error {
	raw, err := os.Open(filepath.Join(r.Dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer raw.Close()

	log, _, err := r.openLog(LogFile, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(log, raw)
	if err := errors.Join(err, log.Close(), raw.Close()); err != nil {
		return err
	}
	return os.Remove(raw.Name())
}
