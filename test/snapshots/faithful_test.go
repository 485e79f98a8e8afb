package snapshots_test

import (
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	fillVolume = `mkdir -p /var/local-path-provisioner/v && cd /var/local-path-provisioner/v
truncate -s 20G sparse && echo end >>sparse
echo text >file && ln file hard && ln -s file soft && mkfifo pipe && mkdir -m 1770 dir
chown 1234:5678 file dir && chmod 4750 file && touch -d '2001-02-03 04:05:06.789' file dir`
	// describeVolume is a script that prints a volume's content, metadata and disk usage.
	describeVolume = `cd /var/local-path-provisioner/v
find . -printf '%p %y %m %U:%G %n %T@ %l\n' | sort; find . -type f -printf '%p %s %b\n' | sort; cat file; tail -c 4 sparse`
)

var _ = It("A restore preserves volumes and expires old watches", func(ctx SpecContext) {
	k, file := harness.New(), filepath.Join(GinkgoT().TempDir(), "s.kluster")
	c := create(ctx, k, "--nodes", "1")
	node := c.Name + "-control-plane-1"
	c.MustExec(ctx, node, "sh", "-ec", fillVolume)
	was := c.MustExec(ctx, node, "sh", "-ec", describeVolume)
	save(ctx, c, "--to", file)

	for range 2 { // the second restore must not repeat the revisions of the first
		Expect(kubectl(ctx, c, "", "create", "configmap", "later")).To(succeed())
		seen := must(c.Client.CoreV1().ConfigMaps("default").Get(ctx, "later", metav1.GetOptions{})).ResourceVersion
		k.Delete(ctx, c.Name)
		c = k.Create(ctx, c.Name, "--from", file)
		Expect(c.MustExec(ctx, node, "sh", "-ec", describeVolume)).To(Equal(was))
		Expect(kubectl(ctx, c, "", "get", "--raw", "/api/v1/configmaps?watch=1&timeoutSeconds=5&resourceVersion="+seen).Stdout).To(ContainSubstring(`"code":410`))
	}
}, inTime)
