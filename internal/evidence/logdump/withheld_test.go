package logdump

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/history"
)

const (
	unknownValue = "an-unknown-value"
	podLog       = "x_p_11111111-2222-3333-4444-555555555555/c/0.log"
	staticLog    = "kube-system_etcd-a_0123456789abcdef0123456789abcdef/etcd/0.log"
)

// labWithAValue returns a cluster in which a container has printed unknownValue, and ended with it as its message.
func labWithAValue(t *testing.T) *lab {
	t.Helper()
	exit := &history.Exit{
		ID: "1", Node: "a", Namespace: "x", Pod: "p", Container: "c", Code: 1, Message: unknownValue, Finished: leased,
	}
	return newLab(t, output{
		"a: kluster read_history": historyOf(t, history.Entry{Exit: exit}),
		"a: ps --all --quiet":     "1",
		"a: inspect --output":     fmt.Sprintf(`{"status":{"id":"1","message":%q}}`, unknownValue),
		"a: nodes.sh pack_logs /var/log/pods": podTar(t,
			plain(podLog, logLine("panic: "+unknownValue)), plain(staticLog, logLine("the disk is full"))),
	})
}

func withOutput(o *Options) { o.Output = []byte("printed " + unknownValue) }

func TestExportLeavesOutWhatItCannotRedact(t *testing.T) {
	s, got := labWithAValue(t).export(t, withOutput)

	for name, text := range got {
		if strings.Contains(text, unknownValue) {
			t.Errorf("%s has the value", name)
		}
	}
	if text := got["nodes/a/pods/"+staticLog]; !strings.Contains(text, "the disk is full") {
		t.Errorf("got %q as the log of etcd, want it kept", text)
	}
	if want := withheld + ": cannot read the Secrets"; !strings.Contains(s.MissingText(), want) {
		t.Errorf("got the missing parts %q, want %q", s.Missing, want)
	}
}

func TestExportKeepsAllLogsOfAClusterThatNeverHadAnAPI(t *testing.T) {
	_, got := labWithAValue(t).export(t, func(o *Options) { o.APIError = nil })
	if got["nodes/a/pods/"+podLog] == "" {
		t.Error("the pod's log is missing")
	}
}

func TestExportRedactsRecordedValuesWhileTheAPIIsDown(t *testing.T) {
	l := labWithAValue(t)
	version := &history.Secret{Key: history.SecretsPrefix + "x/s", Value: encode.JSON(secretOf(unknownValue))}
	l.write(t, "a", path.Join(history.Dir, history.SecretsListedFile), "")
	l.write(t, "a", path.Join(history.Dir, history.EarlierSecretsFile), lines(t, history.Entry{Secret: version}))

	s, got := l.export(t, withOutput)

	for _, name := range []string{"nodes/a/pods/" + podLog, "nodes/a/" + containersFile, outputFile} {
		if !strings.Contains(got[name], "(redacted)") {
			t.Errorf("%s has %q, want a redacted value", name, got[name])
		}
	}
	if strings.Contains(s.MissingText(), withheld) {
		t.Errorf("got the missing parts %q, want nothing withheld", s.Missing)
	}
}

func TestLogsAreExportedIfTheSecretsAreReadLate(t *testing.T) {
	l := labWithAValue(t)
	l.api = failing(clusterWithSecret(secretOf(unknownValue)), "/api/v1/secrets", http.StatusForbidden, 1)

	_, got := l.export(t)

	if text, want := got["nodes/a/pods/"+podLog], logLine("panic: (redacted)"); text != want {
		t.Errorf("got the log %q, want %q", text, want)
	}
}

func TestCrashesQuoteNothingThatCannotBeRedacted(t *testing.T) {
	crashes, _, err := Crashes(t.Context(), labWithAValue(t).options(t))
	if err != nil || len(crashes) == 0 || strings.Contains(string(encode.JSON(crashes)), unknownValue) {
		t.Errorf("got the crashes %+v and the error %v, want crashes without the value", crashes, err)
	}
}
