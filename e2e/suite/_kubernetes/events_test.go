package kubernetes

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
)

// socketEnv is the environment variable that holds the path of the runner's Unix socket.
const socketEnv = "KLUSTER_E2E_SOCKET"

const (
	// ackTimeout is how long a failed spec waits for the runner before it cleans up.
	ackTimeout = time.Minute
	// writeTimeout keeps the suite from blocking if the runner stops reading.
	writeTimeout = 10 * time.Second
	// maxOutput is the number of bytes sent from the end of a spec's output.
	maxOutput = 256 << 10
	// maxMessage is the number of bytes sent from the start of a failure message.
	maxMessage = 64 << 10
)

// event is one message to the runner. It must match Event in kluster's event package.
type event struct {
	Time     time.Time `json:"time"`
	Kind     string    `json:"kind"`
	Proc     int       `json:"proc"`
	Spec     string    `json:"spec"`
	Labels   []string  `json:"labels,omitempty"`
	State    string    `json:"state,omitempty"`
	Seconds  float64   `json:"seconds,omitempty"`
	Message  string    `json:"message,omitempty"`
	Location string    `json:"location,omitempty"`
	Output   string    `json:"output,omitempty"`
	RunID    string    `json:"runID,omitempty"`
}

// runID is the label value on the namespaces that this process creates.
var runID string

// tell registers the Ginkgo hooks that report each spec to the runner, if a runner exists. Call it
// only after all spec previews, because a preview consumes the hooks and the real run would then
// have none.
func tell() {
	if config, _ := ginkgo.GinkgoConfiguration(); config.DryRun || os.Getenv(socketEnv) == "" {
		return
	}
	ginkgo.ReportBeforeEach(begins)
	ginkgo.JustAfterEach(fails)
	ginkgo.ReportAfterEach(ends)
}

func begins(r types.SpecReport) {
	if r.State == types.SpecStateInvalid { // the spec is about to run
		runner.send(about(r, "start"))
	}
}

func fails(ctx ginkgo.SpecContext) {
	r := ginkgo.CurrentSpecReport()
	if !r.Failed() || r.State.Is(types.SpecStateInterrupted|types.SpecStateAborted) {
		return
	}
	e := about(r, "failing")
	e.Message, e.Location = message(r), location(r)
	select {
	case <-runner.acks: // discard a late ack for an earlier failure
	default:
	}
	if !runner.send(e) {
		return
	}
	select {
	case <-runner.acks:
	case <-time.After(ackTimeout):
	case <-ctx.Done():
	}
}

func ends(r types.SpecReport) {
	if !runner.began(r) {
		return
	}
	if r.State == types.SpecStatePassed && r.MaxFlakeAttempts > 0 {
		// Ginkgo retried the spec, and only the last attempt passed.
		for _, f := range r.AdditionalFailures {
			failed := about(r, "end")
			failed.State, failed.Message = f.State.String(), clipped(f.Failure.Message)
			runner.send(failed)
			runner.send(about(r, "start"))
		}
	}
	e := about(r, "end")
	e.State, e.Seconds = state(r), r.RunTime.Seconds()
	if r.State != types.SpecStatePassed {
		e.Message, e.Location, e.Output = message(r), location(r), output(r)
	}
	runner.send(e)
}

// state returns the spec's Ginkgo state. If the suite is interrupted just before a spec starts,
// Ginkgo marks the spec as skipped without a reason. Such a spec is reported as interrupted.
func state(r types.SpecReport) string {
	if r.State == types.SpecStateSkipped && r.Failure.IsZero() {
		return types.SpecStateInterrupted.String()
	}
	return r.State.String()
}

// about returns an event for a spec, with the current time.
func about(r types.SpecReport, kind string) event {
	return event{
		Time: time.Now(), Kind: kind, Proc: ginkgo.GinkgoParallelProcess(),
		Spec: r.FullText(), Labels: r.Labels(), RunID: runID,
	}
}

// message joins all of the spec's failure messages.
func message(r types.SpecReport) string {
	texts := []string{failure(r.Failure)}
	for _, f := range r.AdditionalFailures {
		texts = append(texts, "and then: "+failure(f.Failure))
	}
	return clipped(strings.Join(texts, "\n"))
}

func clipped(message string) string {
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + " ..."
	}
	return message
}

func failure(f types.Failure) string {
	if f.ForwardedPanic != "" {
		return f.Message + ": " + f.ForwardedPanic
	}
	return f.Message
}

// location returns the source location of the failure, or "".
func location(r types.SpecReport) string {
	if r.Failure.Location.FileName == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", r.Failure.Location.FileName, r.Failure.Location.LineNumber)
}

// output returns the end of the spec's output.
func output(r types.SpecReport) string {
	text := r.CapturedGinkgoWriterOutput + r.CapturedStdOutErr
	if len(text) > maxOutput {
		text = strings.ToValidUTF8(text[len(text)-maxOutput:], "")
	}
	return text
}

// runner is the connection to the runner. It discards events if no socket is set.
var runner = &listener{path: os.Getenv(socketEnv), acks: make(chan struct{}, 1)}

// listener is a connection to the runner. It must be safe for concurrent use, because an
// interrupted Ginkgo node keeps running alongside the next node.
type listener struct {
	path string
	acks chan struct{}

	mu   sync.Mutex
	conn net.Conn // nil if not connected
	spec string   // spec of the last start event
}

// send writes an event to the runner and reports whether the write succeeded.
func (l *listener) send(e event) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil {
		l.connect()
	}
	if l.conn == nil {
		return false
	}
	if e.Kind == "start" {
		l.spec = e.Spec
	}
	line, err := json.Marshal(e)
	if err == nil {
		_ = l.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		_, err = l.conn.Write(append(line, '\n'))
	}
	if err != nil {
		stop(fmt.Errorf("telling the runner: %w", err))
		l.conn = nil
	}
	return err == nil
}

// began reports whether the runner should get an end event for a spec. It returns false if the spec
// was filtered out, or if an interrupt kept the spec from starting.
func (l *listener) began(r types.SpecReport) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch r.State {
	case types.SpecStatePending:
		return false
	case types.SpecStateSkipped, types.SpecStateInterrupted:
		return l.spec == r.FullText() || r.State == types.SpecStateSkipped && r.Failure.Message != ""
	default:
		return true
	}
}

// connect dials the runner. Only the first call makes an attempt.
func (l *listener) connect() {
	path := l.path
	l.path = ""
	if path == "" {
		return
	}
	conn, err := net.Dial("unix", path)
	if err != nil {
		stop(err)
		return
	}
	l.conn = conn
	go l.listen(conn)
}

// listen reads acks until the runner disconnects, and then stops the suite.
func (l *listener) listen(conn net.Conn) {
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		select {
		case l.acks <- struct{}{}:
		default: // no spec is waiting for an ack
		}
	}
	stop(fmt.Errorf("the runner is gone"))
}

// stop interrupts the suite as Ctrl-C does, so that a suite without a runner does not keep using
// the cluster.
func stop(err error) {
	fmt.Fprintln(os.Stderr, "kluster-e2e.test:", err)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
}
