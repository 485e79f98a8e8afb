package logdump

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/logs/collect"
)

// wanted is a filter that selects the files to extract from a tar archive.
type wanted func(name string) bool

func anyFile(string) bool { return true }

func logsOnly(name string) bool {
	base := path.Base(name)
	return strings.Contains(base, ".log") && !strings.HasSuffix(base, ".gz")
}

// unpack extracts a tar archive into the given subdirectory of the machine's export directory. The
// archive is untrusted, so unpack skips links, devices and paths that escape the directory. It
// reads at most limit bytes; 0 means no limit.
func (n *nodeExport) unpack(stream io.Reader, below string, take wanted, limit int64) error {
	limited := &io.LimitedReader{R: stream, N: cmp.Or(limit, 1<<62)}
	for archive := tar.NewReader(limited); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if limited.N <= 0 {
			return fmt.Errorf("the archive exceeds %d MiB; the remaining files were skipped", limit>>20)
		}
		if err != nil {
			return err
		}
		if header.Typeflag == tar.TypeDir {
			continue
		}
		name := path.Clean(strings.TrimPrefix(header.Name, "./"))
		if header.Typeflag != tar.TypeReg || !filepath.IsLocal(header.Name) {
			n.miss(n.file(path.Join(below, "...")), fmt.Errorf("skipped %q: not a regular file inside the directory", header.Name))
			continue
		}
		if !take(name) {
			continue
		}
		n.unpackFile(archive, path.Join(strings.TrimPrefix(below, "/"), name))
	}
}

// unpackFile saves the tail of one file.
func (n *nodeExport) unpackFile(r io.Reader, name string) {
	text := &collect.End{Most: maxLogSize}
	var w io.Writer = text
	if isPodLog(name) && !n.Since.IsZero() {
		w = &sinceWriter{since: n.Since, w: text}
	}
	_, err := io.Copy(w, r)
	kept := n.share.Put(n.file(name), text.Bytes(), maxLogSize, collect.Tail)
	n.miss(n.file(name), err)
	if isPodLog(name) {
		n.remember(name, kept)
	}
}

// isPodLog reports whether name has the form "pods/NAMESPACE_POD_UID/CONTAINER/0.log".
func isPodLog(name string) bool {
	return strings.HasPrefix(name, "pods/") && strings.Count(name, "/") == 3
}

// podKey returns the key that identifies a container in a pod.
func podKey(namespace, pod, container string) string { return namespace + "/" + pod + "/" + container }

// lastLine is the last line of a container's log. The attempt field is the container's restart
// count at the time when the line was written.
type lastLine struct {
	attempt    int
	file, text string
}

// remember records a container's last log line. If the container has restarted, it keeps the line
// from the most recent run that has any output.
func (n *nodeExport) remember(name string, text []byte) {
	parts := strings.Split(name, "/")
	who := strings.Split(parts[1], "_")
	line := lastMessage(text)
	if len(who) != 3 || line == "" {
		return
	}
	number, _, _ := strings.Cut(parts[3], ".")
	attempt, err := strconv.Atoi(number)
	if err != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	key := podKey(who[0], who[1], parts[2])
	if before, ok := n.lastLines[key]; !ok || before.attempt < attempt {
		n.lastLines[key] = lastLine{attempt, n.file(name), line}
	}
}

// lastMessage returns the last non-empty message in a container log.
func lastMessage(text []byte) string {
	lines := bytes.Split(text, []byte("\n"))
	for i := len(lines) - 1; i >= 0; i-- {
		if output := strings.TrimSpace(lineMessage(lines[i])); output != "" {
			return clip(output, 300)
		}
	}
	return ""
}

// lineMessage returns the message of a log line in CRI format ("TIME stdout F TEXT") or Docker's JSON
// format.
func lineMessage(line []byte) string {
	if _, ok := lineTime(line); !ok {
		return string(line)
	}
	var entry dockerLine
	if line[0] == '{' && json.Unmarshal(line, &entry) == nil {
		return entry.Log
	}
	if parts := bytes.SplitN(line, []byte(" "), 4); len(parts) == 4 {
		return string(parts[3])
	}
	return string(line)
}

// dockerLine is a line of Docker's json-file log format.
type dockerLine struct {
	Log  string    `json:"log"`
	Time time.Time `json:"time"`
}

// lineTime returns the timestamp of a container log line, or false if it has none.
func lineTime(line []byte) (time.Time, bool) {
	if len(line) > 0 && line[0] == '{' {
		var entry dockerLine
		err := json.Unmarshal(line, &entry)
		return entry.Time, err == nil && !entry.Time.IsZero()
	}
	word, _, _ := bytes.Cut(line, []byte(" "))
	at, err := time.Parse(time.RFC3339Nano, string(word))
	return at, err == nil
}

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
		if at, ok := lineTime(s.line); ok && !at.Before(s.since) {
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
