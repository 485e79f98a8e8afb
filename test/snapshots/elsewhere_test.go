package snapshots_test

import (
	"io"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("a second Docker daemon without a network", Ordered, ContinueOnFailure, Serial, func() {
	var (
		room  *harness.Room
		there *harness.Cluster
		app   stack
		was   state
		file  string
	)

	BeforeAll(func(ctx SpecContext) {
		k := harness.SuiteKluster()
		room, app = harness.NewSmallRoom(ctx, 6<<30), newStack(ctx, 2, 1, 100)
		c := create(ctx, k)
		app.install(ctx, c)
		was, file = app.state(ctx, c), room.Path("moved.kluster")
		save(ctx, c, "--to", file)
		c.Delete(ctx)

		image := must(harness.SpecEngine(ctx).API.ImageSave(ctx, k.Must(ctx, "build", "node-image").Lines()))
		defer image.Close()
		loaded := must(room.API.ImageLoad(ctx, image))
		defer loaded.Body.Close()
		must(io.Copy(io.Discard, loaded.Body))

		other := room.Kluster(k.Bin, "HOME="+room.Path("home"), "PATH="+room.Path("empty"))
		other.Must(ctx, "create", "--from", file)
		there = must(room.Connect(other, c.Name))
	}, inTime)

	It("restores a snapshot file", func(ctx SpecContext) { app.expectRestored(ctx, there, was) }, inTime)

	It("refuses saves and restores when its disk is full, and leaves no partial data", func(ctx SpecContext) {
		before, data := belongings(ctx, room.Engine()), must(room.API.Info(ctx)).DockerRootDir
		var disk unix.Statfs_t
		Expect(unix.Statfs(data, &disk)).To(Succeed())
		filler := must(os.Create(filepath.Join(data, "filler")))
		defer filler.Close()
		DeferCleanup(os.Remove, filler.Name())
		Expect(unix.Fallocate(int(filler.Fd()), 0, 0, int64(disk.Bfree)*disk.Bsize-80e6)).To(Succeed())

		Expect(there.Run(ctx, "snapshot", "save", "full")).To(failWith(4, "disk is full"))
		Expect(there.Run(ctx, "snapshot", "save", "full", "--to", filepath.Join(data, "full.kluster"))).To(failWith(4, "no space left"))
		Expect(there.Run(ctx, "create", "--from", file, "--name", "second")).To(failWith(4, "disk"))
		Expect(filepath.Glob(filepath.Join(data, "*full.kluster*"))).To(BeEmpty())
		Expect(belongings(ctx, room.Engine())).To(ConsistOf(before))
	}, inTime)

	It("prunes unpacked images once no cluster has them, and keeps the snapshot", func(ctx SpecContext) {
		there.Must(ctx, "snapshot", "save", "kept")
		before := belongings(ctx, room.Engine())
		there.Must(ctx, "create", "--from", "kept", "--name", "fork")
		there.Must(ctx, "delete", "fork")
		Expect(belongings(ctx, room.Engine())).To(HaveLen(len(before) + 1))
		there.Must(ctx, "prune", "--yes")
		Expect(belongings(ctx, room.Engine())).To(ConsistOf(before))
	}, inTime)
})
