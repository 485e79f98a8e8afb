package logdump

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

//go:embed nodes.sh
var nodesScript string

// call returns the command line that calls a function of nodes.sh.
func call(args ...string) []string {
	return append([]string{"bash", "-c", nodesScript, "nodes.sh"}, args...)
}

// unixTime returns 0 for the zero time.
func unixTime(t time.Time) string { return strconv.FormatInt(max(0, t.Unix()), 10) }

// exactTime is unixTime with microseconds, because a reset can take less than a second.
func exactTime(t time.Time) string { return fmt.Sprintf("%s.%06d", unixTime(t), t.Nanosecond()/1e3) }

const (
	podsDir = "pods"
	// maxStreamSize limits the bytes of pod logs read from a node's directory.
	maxStreamSize = 512 << 20
	// podLogsTimeout is the timeout for copying a node's pod logs.
	podLogsTimeout = 2 * time.Minute
)

// logDirs lists the directories with container logs. The kubelet's comes first, because a log that it
// deletes meanwhile moves to the history.
var logDirs = []string{"/var/log/pods", path.Join(history.Dir, history.LogsDir)}

// podLogs exports the logs of the node's containers, including those that are gone.
func (n *nodeExport) podLogs(ctx context.Context) {
	// A little more than the limit, so that the export notices the cut.
	limit := strconv.Itoa(history.MaxContainerLogs + 1)
	for _, dir := range logDirs {
		// Another attempt skips the logs that are saved.
		err := retry(ctx, podLogsTimeout, func(ctx context.Context) error {
			if n.State == provider.StateRunning {
				return n.unpackRun(ctx, call("pack_logs", dir, unixTime(n.since), limit, resetFile), n.podLog)
			}
			return n.unpackCopy(ctx, dir, func(name string, r io.Reader) { n.podLog(strings.TrimPrefix(name, path.Base(dir)+"/"), r) })
		})
		n.export.miss(n.file(podsDir), err)
	}
}

// podLog saves and scans a log, whose name has the form "NAMESPACE_POD_UID/CONTAINER/0.log". The logs
// of one container share a size limit, which the newest get first.
func (n *nodeExport) podLog(name string, r io.Reader) {
	who, isContainerLog := diagnose.ParseLogName(name)
	isLog := strings.Contains(path.Base(name), ".log") && !strings.HasSuffix(name, ".gz")
	file := n.file(path.Join(podsDir, name))
	if !isLog || !n.export.covers(who.Namespace) || n.saved[name] > 0 || n.export.withholdsLog(who) {
		return
	}
	limit := history.MaxContainerLogs - n.saved[path.Dir(name)]
	text := &collect.End{Most: limit}
	var w io.Writer = text
	if !n.since.IsZero() {
		w = &sinceWriter{since: n.since, w: text}
	}
	_, err := io.Copy(w, r)
	n.export.miss(file, err)
	kept := n.share.Put(file, text.Bytes(), limit, collect.Tail)
	n.saved[name] = len(kept)
	n.saved[path.Dir(name)] += len(kept)
	if isContainerLog {
		log := &diagnose.Log{LogName: who, Node: n.Name, File: file}
		log.Scan(kept)
		n.logs = append(n.logs, log)
	}
}
