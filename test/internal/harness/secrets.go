package harness

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Secret is a value that must not leak. A text leaks the secret if it contains a string from the
// Forms field or matches the regular expression in the Like field.
type Secret struct {
	Name  string
	Forms []string
	Like  *regexp.Regexp
}

// Planted holds a fake secret for each entry in secretPatterns. Specs use the fakes to check that
// the leak search works.
var Planted = []Place{
	{"a service account token", "eyJhbGciOiJSUzI1NiIsImtpZCI6InBsYW50ZWQifQ.eyJpc3MiOiJwbGFudGVkIiwic3ViIjoicGxhbnRlZCJ9.cGxhbnRlZC1wbGFudGVkLXBsYW50ZWQ"},
	{"registry credentials", `{"auths":{"planted.example":{"auth":"cGxhbnRlZDpwbGFudGVk"}}}`},
	{"a password in a URL", "http://planted:planted@proxy.example:3128"},
}

// in reports whether the secret occurs in text.
func (s Secret) in(text string) bool {
	return slices.ContainsFunc(s.Forms, func(form string) bool { return strings.Contains(text, form) }) ||
		s.Like != nil && s.Like.MatchString(text)
}

// secretPatterns matches secrets whose values are not known in advance, because the cluster can
// create them at any time or the user supplies them.
var secretPatterns = []Secret{
	// A JWT consists of a header, claims and a signature. The first two are base64-encoded JSON.
	{Name: "a service account token", Like: regexp.MustCompile(`\beyJ[A-Za-z0-9_-]{10,}\.eyJ[A-Za-z0-9_-]{10,}\.[A-Za-z0-9_-]{20,}`)},
	// Match the format of Docker's config.json, even when it is escaped inside other JSON.
	{Name: "registry credentials", Like: regexp.MustCompile(`\\?"(?:auth|identitytoken|registrytoken)\\?":\s*\\?"[A-Za-z0-9+/=_.-]{8,}\\?"`)},
	{Name: "a password in a URL", Like: regexp.MustCompile(`[a-z0-9+]://[^/\s:@"']+:[^/\s@"']+@[A-Za-z0-9\[]`)},
}

// Place is a named text to search for leaked secrets.
type Place struct{ Name, Text string }

// keyFiles is a shell command that prints the name and contents of every key file on a node.
const keyFiles = `find /etc/kubernetes /etc/kluster/apiserver /var/lib/kubelet/pki -type f \
	\( -name '*.key' -o -name '*.conf' -o -name '*.pem' -o -name encryption.yaml \) -printf '\n@@ %p\n' -exec cat {} \; 2>/dev/null; true`

var (
	privateKey    = regexp.MustCompile(`-----BEGIN ([A-Z ]*)PRIVATE KEY-----\n([A-Za-z0-9+/=\n]+)-----END [A-Z ]*PRIVATE KEY-----\n?`)
	keyData       = regexp.MustCompile(`client-key-data: ([A-Za-z0-9+/=]+)`)
	encryptionKey = regexp.MustCompile(`secret: ([A-Za-z0-9+/=]+)`)
)

// Secrets returns the cluster's current keys and tokens, and the patterns for other secrets.
func Secrets(ctx context.Context, c *Cluster, e *Engine) []Secret {
	var found []Secret
	for _, node := range machines(ctx, c, e) {
		for file := range strings.SplitSeq(c.MustExec(ctx, node, "sh", "-c", keyFiles), "\n@@ ") {
			path, text, _ := strings.Cut(file, "\n")
			for i, forms := range secretsIn(text) {
				found = append(found, Secret{Name: fmt.Sprintf("%s:%s#%d", node, path, i), Forms: forms})
			}
		}
	}
	list, err := c.Client.CoreV1().Secrets("kube-system").List(ctx, metav1.ListOptions{FieldSelector: "type=bootstrap.kubernetes.io/token"})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, s := range list.Items {
		found = append(found, Secret{Name: "token " + s.Name, Forms: []string{string(s.Data["token-secret"])}})
	}
	return append(found, secretPatterns...)
}

// secretsIn finds the secrets in a file's text. For each, it returns the strings to search for.
func secretsIn(text string) [][]string {
	var all [][]string
	for _, m := range keyData.FindAllStringSubmatch(text, -1) {
		if plain, err := base64.StdEncoding.DecodeString(m[1]); err == nil {
			all = append(all, secretsIn(string(plain))...)
		}
	}
	for _, m := range privateKey.FindAllStringSubmatch(text, -1) {
		lines := strings.Fields(m[2])
		line := lines[len(lines)/2]
		if m[1] == "EC " {
			line = lines[0] // in an EC key, only the first line is secret; the rest is the public key
		}
		// A kubeconfig holds the whole PEM block in base64. Skip the prefix that all keys share.
		whole := base64.StdEncoding.EncodeToString([]byte(m[0]))
		all = append(all, []string{line, whole[64:128]})
	}
	for _, m := range encryptionKey.FindAllStringSubmatch(text, -1) {
		all = append(all, []string{m[1]})
	}
	return all
}

// machines returns the names of the running nodes, without the load balancer.
func machines(ctx context.Context, c *Cluster, e *Engine) []string {
	list, err := e.Containers(ctx, c.Name)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	var names []string
	for _, n := range list {
		if n.Running && (n.Role == nodespec.RoleControlPlane || n.Role == nodespec.RoleWorker) {
			names = append(names, n.Name)
		}
	}
	return names
}

// nodePlaces holds shell commands that print the places on a node where a secret could leak.
var nodePlaces = map[string]string{
	"arguments":    `for p in /proc/[0-9]*; do tr '\0' ' ' < $p/cmdline; echo; done 2>/dev/null; true`,
	"environments": `for p in /proc/[0-9]*; do tr '\0' '\n' < $p/environ; done 2>/dev/null; true`,
	"journal":      `journalctl --no-pager --output=cat --all`,
	"node config":  `cat /etc/kluster/*.json /etc/kluster/*.yaml 2>/dev/null; true`,
	"audit":        `cat /var/log/kubernetes/* 2>/dev/null; true`,
	// Skip the specs' own pods, one of which prints a fake secret.
	"pod logs": `for d in /var/log/pods/*; do case $d in */it-*) ;; *) cat $d/*/*.log ;; esac; done 2>/dev/null; true`,
}

// Places returns the texts in which secrets must not appear: container and image metadata,
// container output, the nodes' processes and journals, and the exported logs.
func Places(ctx context.Context, c *Cluster, e *Engine, bundle string) []Place {
	places := enginePlaces(ctx, c, e)
	for _, node := range machines(ctx, c, e) {
		for _, name := range slices.Sorted(maps.Keys(nodePlaces)) {
			places = append(places, Place{name + " of " + node, c.MustExec(ctx, node, "sh", "-c", nodePlaces[name])})
		}
	}
	c.Must(ctx, "export", "logs", bundle, "--cluster", c.Name)
	err := filepath.WalkDir(bundle, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		places = append(places, Place{"bundle " + strings.TrimPrefix(name, bundle), string(text)})
		return err
	})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return places
}

func enginePlaces(ctx context.Context, c *Cluster, e *Engine) []Place {
	list, err := e.API.ContainerList(ctx, container.ListOptions{All: true, Filters: ofCluster(c.Name)})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	var places []Place
	images := map[string]bool{}
	for _, found := range list {
		name := strings.TrimPrefix(found.Names[0], "/")
		_, raw, err := e.API.ContainerInspectWithRaw(ctx, found.ID, false)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		places = append(places, Place{"metadata of " + name, string(raw)}, Place{"output of " + name, e.Output(ctx, found.ID)})
		images[found.ImageID] = true
	}
	for _, id := range slices.Sorted(maps.Keys(images)) {
		var raw, inspected bytes.Buffer
		history, err := e.API.ImageHistory(ctx, id)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		gomega.Expect(json.NewEncoder(&raw).Encode(history)).To(gomega.Succeed())
		_, err = e.API.ImageInspect(ctx, id, client.ImageInspectWithRawResponse(&inspected))
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		places = append(places, Place{"image " + id, raw.String() + inspected.String()})
	}
	return places
}

// Output returns a container's stdout and stderr.
func (e *Engine) Output(ctx context.Context, id string) string {
	r, err := e.API.ContainerLogs(ctx, id, container.LogsOptions{ShowStdout: true, ShowStderr: true})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer r.Close()
	var text bytes.Buffer
	_, err = stdcopy.StdCopy(&text, &text, r)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return text.String()
}

// Seen returns every leak as "SECRET in PLACE".
func Seen(secrets []Secret, places []Place) []string {
	var seen []string
	for _, p := range places {
		for _, s := range secrets {
			if s.in(p.Text) {
				seen = append(seen, s.Name+" in "+p.Name)
			}
		}
	}
	return seen
}
