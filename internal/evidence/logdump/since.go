package logdump

import (
	"bytes"
	"io"
	"time"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// sinceWriter drops log lines until it reaches the cutoff time, then passes all lines through.
type sinceWriter struct {
	since time.Time
	w     io.Writer
	open  bool
	line  []byte // incomplete line
}

// maxLineLength is an upper bound on the length of a log line written by a container runtime.
const maxLineLength = 64 << 10

func (s *sinceWriter) Write(p []byte) (int, error) {
	all := len(p)
	for !s.open && len(p) > 0 {
		end := bytes.IndexByte(p, '\n')
		if end < 0 {
			if len(s.line) < maxLineLength {
				s.line = append(s.line, p...)
			}
			return all, nil
		}
		s.line = append(s.line, p[:end+1]...)
		p = p[end+1:]
		if at, _ := diagnose.SplitLine(s.line); !at.Before(s.since) {
			s.open = true
			if _, err := s.w.Write(s.line); err != nil {
				return 0, err
			}
		}
		s.line = s.line[:0]
	}
	if len(p) > 0 {
		if _, err := s.w.Write(p); err != nil {
			return 0, err
		}
	}
	return all, nil
}
