package history

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"time"
)

// Dir is the directory in which a node stores its history. It is not in /var/log, which the kubelet
// serves and log collectors mount.
const Dir = "/var/lib/kubelet/kluster-history"

// These are the names in Dir.
const (
	// RecordingFile exists if the node's agent keeps a history.
	RecordingFile = "recording"
	// ResetFile was last modified when a reset cleared the history.
	ResetFile = "reset"
	// LogsDir has the layout of /var/log/pods.
	LogsDir = "logs"
	// DeletedFile has the entries with a deleted object, and JournalFile has all other entries. The
	// older half of each is in a file with the suffix Older.
	DeletedFile = "deleted.jsonl"
	JournalFile = "journal.jsonl"
	Older       = ".1"

	// SecretsDir has every version of the Secrets, from which a redactor learns their values.
	SecretsDir = "secrets"
	// CurrentSecretsDir has one file with one entry for each Secret that exists.
	CurrentSecretsDir = SecretsDir + "/current"
	// EarlierSecretsFile has the versions that were replaced or deleted. It has an older half too.
	EarlierSecretsFile = SecretsDir + "/earlier.jsonl"
	// SecretsListedFile exists once CurrentSecretsDir has had all Secrets.
	SecretsListedFile = SecretsDir + "/listed"
)

// SecretsPrefix starts the keys of Secrets in etcd.
const SecretsPrefix = "/registry/secrets/"

// These are the size limits of a node's history, in bytes. The oldest content is dropped first.
const (
	MaxLogs          = 128 << 20
	MaxContainerLogs = 32 << 20
	MaxDeleted       = 64 << 20
	MaxJournal       = 8 << 20
	MaxSecrets       = 32 << 20
)

// Seconds is a Unix time on a node's clock, in a form that shell scripts can write and compare.
type Seconds float64

// SecondsOf converts a time.
func SecondsOf(t time.Time) Seconds { return Seconds(t.UnixMicro()) / 1e6 }

// Time returns the zero time for 0.
func (s Seconds) Time() time.Time {
	if s == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(s*1e6 + 0.5)).UTC()
}

// Entry is a line of a file in the history. It has a Time and one other field.
type Entry struct {
	// Time is when the entry was written. It must be the first field, because scripts filter by it.
	Time       Seconds     `json:"time"`
	Exit       *Exit       `json:"exit,omitempty"`
	Deleted    *Deleted    `json:"deleted,omitempty"`
	Disruption *Disruption `json:"disruption,omitempty"`
	Blocked    *Blocked    `json:"blocked,omitempty"`
	Secret     *Secret     `json:"secret,omitempty"`
	// Dropped names what was lost to a size limit: a container's directory in LogsDir, or a file in Dir.
	Dropped string `json:"dropped,omitempty"`
}

// Deleted is an API object that was removed from etcd.
type Deleted struct {
	Key string `json:"key"`
	// Revision is etcd's revision of the removal. All control planes record the same one.
	Revision int64 `json:"revision"`
	// Requested is when the deletion began.
	Requested time.Time `json:"requested"`
	// Value is the object's last state before that, as etcd stored it.
	Value []byte `json:"value"`
}

// Secret is a version of a Secret.
type Secret struct {
	Key string `json:"key"`
	// Revision is etcd's revision of this version, and so its resourceVersion.
	Revision int64 `json:"revision"`
	// Value is as etcd stored it, so it is encrypted if the cluster encrypts Secrets.
	Value []byte `json:"value"`
}

// Disruption is a fault, or another kluster command that can end containers.
type Disruption struct {
	// Text is a description such as "kluster restart".
	Text string `json:"text"`
	// Fault is the ID of a fault. A later entry with the same ID corrects its end.
	Fault string `json:"fault,omitempty"`
	// The disruption lasts from Before the entry's time until After it.
	Before time.Duration `json:"before,omitempty"`
	After  time.Duration `json:"after,omitempty"`
	// Reach is nil if the disruption can end any container.
	Reach *Reach `json:"reach,omitempty"`
}

// Reach describes the containers that a fault can end. An empty list does not narrow them.
type Reach struct {
	Nodes []string `json:"nodes,omitempty"`
	// Pods has selectors in the form of "kluster fault --pods".
	Pods []string `json:"pods,omitempty"`
	// Memory is true if the fault can cause an OOM kill.
	Memory bool `json:"memory,omitempty"`
}

// BlockedGroup is the netfilter log group to which network policies report the packets that they drop.
const BlockedGroup = 7543

// Blocked is a packet that network policies have dropped.
type Blocked struct {
	From netip.Addr `json:"from"`
	// To has the port 0 unless the protocol is TCP, UDP or SCTP.
	To       netip.AddrPort `json:"to"`
	Protocol string         `json:"protocol"`
	// Policies is "Ingress" or "Egress", followed by the policies that select the pod, as NAMESPACE/NAME.
	Policies string `json:"policies"`
}

// Parse returns the entries in text. It skips other lines, such as one that a full disk has cut off.
func Parse(text []byte) []Entry {
	var entries []Entry
	for line := range bytes.Lines(text) {
		var e Entry
		if json.Unmarshal(line, &e) == nil && e.Time != 0 {
			entries = append(entries, e)
		}
	}
	return entries
}
