package secretindex

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"path"
	"strings"
	"testing"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

var (
	listedFile  = path.Join(history.Dir, history.SecretsListedFile)
	currentFile = path.Join(history.Dir, history.CurrentSecretsDir, "s")
	earlierFile = path.Join(history.Dir, history.EarlierSecretsFile)
)

// controlPlanes is a provider whose node "broken" cannot be read.
type controlPlanes struct {
	*providertest.Provider

	nodes []provider.Node
}

func (p *controlPlanes) CopyFrom(ctx context.Context, id, at string) (io.ReadCloser, error) {
	for _, n := range p.nodes {
		if n.ID == id && n.Name == "broken" {
			return nil, errors.New("the engine hangs")
		}
	}
	return p.Provider.CopyFrom(ctx, id, at)
}

type fakeNode struct {
	name  string
	state provider.State
	files map[string]string
}

func indexOf(t *testing.T, nodes ...fakeNode) *Index {
	t.Helper()
	p := &controlPlanes{Provider: providertest.New()}
	image, err := providertest.Image([]byte("node"), nil)
	must(t, err)
	must(t, p.LoadImage(t.Context(), "i:1", image, nil))
	for _, node := range nodes {
		n, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: node.name, Image: "i:1"})
		must(t, err)
		for name, text := range node.files {
			must(t, p.WriteFile(n.ID, name, []byte(text)))
		}
		n.State = node.state
		p.nodes = append(p.nodes, n)
	}

	x := New()
	_ = x.ReadNodes(t.Context(), p, p.nodes) // the tests check x.Err
	return x
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func plain(value string) []byte { return encode.JSON(versionOf("", value)) }

func lineOf(revision int64, stored []byte) string {
	entry := history.Entry{Time: 1, Secret: &history.Secret{Key: history.SecretsPrefix + "x/s", Revision: revision, Value: stored}}
	return strings.TrimSpace(string(encode.JSON(entry))) + "\n"
}

func TestValuesAreKnownWithoutTheAPI(t *testing.T) {
	key, nonce := [keySize]byte{1}, [nonceSize]byte{2}
	sealed := func(value string) []byte {
		return secretbox.Seal(append([]byte("k8s:enc:secretbox:v1:kluster-1:"), nonce[:]...), plain(value), &nonce, &key)
	}
	keys := "resources: [{providers: [{secretbox: {keys: [{name: kluster-1, secret: " +
		base64.StdEncoding.EncodeToString(key[:]) + "}]}}, {identity: {}}]}]"

	for name, store := range map[string]func(string) []byte{"plain": plain, "hardened": sealed} {
		t.Run(name, func(t *testing.T) {
			x := indexOf(t, fakeNode{"a", provider.StateStopped, map[string]string{
				listedFile:                  "",
				currentFile:                 lineOf(3, store("current-value")),
				earlierFile:                 lineOf(2, store("updated-value")),
				earlierFile + history.Older: lineOf(1, store("deleted-value")),
				kubeadm.EncryptionFile:      keys,
			}})

			got := string(x.Text([]byte("current-value, updated-value, deleted-value, other")))
			if want := "(redacted), (redacted), (redacted), other"; got != want {
				t.Errorf("got %q, want %q; the error is %v", got, want, x.Err())
			}
		})
	}
}

func TestTextIsWithheldIfAValueMayBeUnknown(t *testing.T) {
	listed := map[string]string{listedFile: ""}
	ofKMS := lineOf(1, []byte("k8s:enc:kms:v2:x"))
	broken := fakeNode{name: "broken", state: provider.StateRunning}
	for name, test := range map[string]struct {
		nodes   []fakeNode
		hasAPI  bool
		wantErr string
	}{
		"no record and no API": {nodes: []fakeNode{{name: "a", state: provider.StateStopped}}, wantErr: "API server is unavailable"},
		"no record":            {nodes: []fakeNode{{name: "a", state: provider.StateStopped}}, hasAPI: true},
		"an unfinished record": {
			nodes: []fakeNode{{"a", provider.StateRunning, map[string]string{currentFile: lineOf(1, plain("a-value"))}}}, wantErr: "unavailable",
		},
		"only a stale record":   {nodes: []fakeNode{{"a", provider.StateStopped, listed}, broken}, hasAPI: true, wantErr: "engine hangs"},
		"one unreadable record": {nodes: []fakeNode{{"a", provider.StateRunning, listed}, broken}},
		"a KMS, and a version that the API shows": {
			nodes: []fakeNode{{"a", provider.StateRunning, map[string]string{listedFile: "", currentFile: ofKMS}}}, hasAPI: true,
		},
		"a KMS, and an earlier version": {
			nodes:  []fakeNode{{"a", provider.StateRunning, map[string]string{listedFile: "", earlierFile: lineOf(9, []byte("k8s:enc:kms:v2:x"))}}},
			hasAPI: true, wantErr: "cannot decrypt a value that Secret x/s has had",
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := indexOf(t, test.nodes...)
			if test.hasAPI {
				client, _ := secretsAPI(func(string) error { return nil })
				_, err := x.List(t.Context(), client.CoreV1().Secrets(""))
				must(t, err)
			}

			want := "a text"
			if test.wantErr != "" {
				want = Withheld
			}
			got, err := string(x.Text([]byte("a text"))), x.Err()
			if got != want || err != nil && !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got %q and the error %v, want %q and %q", got, err, want, test.wantErr)
			}
		})
	}
}

func TestValuesAreKnownSinceTheOldestDrop(t *testing.T) {
	x := indexOf(t, fakeNode{"a", provider.StateRunning, map[string]string{
		listedFile:                  "",
		earlierFile + history.Older: `{"time":100,"dropped":"secrets/earlier.jsonl"}`,
		earlierFile:                 `{"time":200,"dropped":"secrets/earlier.jsonl"}`,
	}})
	if got := x.Since().Unix(); got != 100 || x.Err() != nil {
		t.Errorf("got the time %d and the error %v, want 100 and none", got, x.Err())
	}
}
