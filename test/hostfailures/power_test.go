package hostfailures_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A cluster whose host loses power", harness.Timed, Serial, func() {
	It("recovers automatically with every acknowledged write", func(ctx SpecContext) {
		room := harness.NewSmallRoom(ctx, 16<<30)
		k := kluster(room)
		k.Must(ctx, "build", "node-image")
		k.Must(ctx, "create", "--name", "races", "--nodes", "3")
		DeferCleanup(func() { explain(k, room, "races") })
		syncDisk(room) // as if the host had been running for 30 seconds

		var took seconds
		for range harness.Repetitions(1, 3) {
			c, err := room.Connect(k, "races")
			Expect(err).NotTo(HaveOccurred())
			var names []string
			for range 20 {
				made, err := c.Client.CoreV1().ConfigMaps(metav1.NamespaceDefault).Create(ctx, &corev1.ConfigMap{
					ObjectMeta: metav1.ObjectMeta{GenerateName: "before-"},
				}, metav1.CreateOptions{})
				Expect(err).NotTo(HaveOccurred())
				names = append(names, made.Name)
			}
			powerCut(ctx, room)
			began := time.Now()
			room.StartEngine(ctx)
			c, err = room.Connect(k, "races") // the old client does not survive a power failure
			Expect(err).NotTo(HaveOccurred())
			c.AwaitNodes(ctx, room.Engine(), recovery)
			took = append(took, time.Since(began).Seconds())
			for _, name := range names {
				_, err := c.Client.CoreV1().ConfigMaps(metav1.NamespaceDefault).Get(ctx, name, metav1.GetOptions{})
				Expect(err).NotTo(HaveOccurred(), "acknowledged writes should survive")
			}
		}
		report("time until all nodes are Ready after a power loss", took)
		harness.WithinLimit("slowest recovery", took.longest(), soon)
	}, NodeTimeout(20*time.Minute))
})
