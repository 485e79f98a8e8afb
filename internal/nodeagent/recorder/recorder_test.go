package recorder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/spec/history"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, limits Limits) *Store {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "history"), limits, slog.New(slog.DiscardHandler))
	must(t, err)
	return s
}

// background runs a function until the test ends.
func background(t *testing.T, run func(context.Context)) {
	t.Helper()
	var running sync.WaitGroup
	running.Go(func() { run(t.Context()) })
	t.Cleanup(running.Wait)
}

func await(t *testing.T, condition func() bool) {
	t.Helper()
	must(t, wait.Poll(t.Context(), wait.EveryExpensive(time.Millisecond), func(context.Context) (bool, error) { return condition(), nil }))
}

func (s *Store) entries(name string) []history.Entry {
	older, _ := os.ReadFile(filepath.Join(s.dir, name+history.Older))
	newer, _ := os.ReadFile(filepath.Join(s.dir, name))
	return history.Parse(append(older, newer...))
}

func (s *Store) dropped() []string {
	return xslices.Map(s.entries(history.JournalFile), func(e history.Entry) string { return e.Dropped })
}

// kept returns the content of the kept logs by name.
func (s *Store) kept() map[string]string {
	logs, root := map[string]string{}, os.DirFS(filepath.Join(s.dir, history.LogsDir))
	_ = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			text, _ := fs.ReadFile(root, name)
			logs[name] = string(text)
		}
		return nil
	})
	return logs
}

func write(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(t, err)
	defer f.Close()
	_, err = f.WriteString(text)
	must(t, err)
}

func isOpen(file string) bool {
	links, _ := filepath.Glob("/proc/self/fd/*")
	return slices.ContainsFunc(links, func(link string) bool {
		target, _ := os.Readlink(link)
		return strings.HasPrefix(target, file)
	})
}

func newDirs(t *testing.T) LogDirs {
	t.Helper()
	return LogDirs{Pods: filepath.Join(t.TempDir(), "pods"), Docker: t.TempDir()}
}

// newKeeper returns a keeper that scans only when the test says so.
func newKeeper(t *testing.T, limits Limits) *logKeeper {
	t.Helper()
	k := &logKeeper{store: open(t, limits), dirs: newDirs(t), inotify: -1, open: map[fileID]*openLog{}}
	t.Cleanup(k.close)
	return k
}

func TestLogOfDeletedPodIsKept(t *testing.T) {
	s, dirs := open(t, DefaultLimits), newDirs(t)
	background(t, func(ctx context.Context) {
		if err := s.KeepLogs(ctx, dirs); err != nil {
			t.Error(err)
		}
	})
	for _, name := range []string{"x_p_1/c/0.log", "x_q_2/c/0.log"} {
		log := filepath.Join(dirs.Pods, name)
		write(t, log, "first\n")
		await(t, func() bool { return isOpen(log) })
		write(t, log, "last\n")
		must(t, os.RemoveAll(dirs.Pods))
		await(t, func() bool { return s.kept()[name] == "first\nlast\n" && !isOpen(log) })
	}
}

func TestRotatedLogs(t *testing.T) {
	k := newKeeper(t, DefaultLimits)
	log := filepath.Join(k.dirs.Pods, "x_p_1/c/0.log")
	write(t, log, "old\n")
	k.scan()
	must(t, os.Rename(log, log+".20260102-030405"))
	write(t, log, "new\n")
	k.scan()
	if got := k.store.kept(); len(got) > 0 {
		t.Errorf("kept logs that still exist: %q", got)
	}
	write(t, log+".20260102-030405.gz", "packed")
	must(t, os.Remove(log+".20260102-030405"))
	k.scan()
	must(t, os.RemoveAll(k.dirs.Pods))
	k.scan()
	if diff := cmp.Diff(map[string]string{"x_p_1/c/0.log.20260102-030405": "old\n", "x_p_1/c/0.log": "new\n"}, k.store.kept()); diff != "" {
		t.Errorf("kept (-want +got):\n%s", diff)
	}
}

func TestOnlyDockersSymlinksAreFollowed(t *testing.T) {
	k := newKeeper(t, DefaultLimits)
	target, key := filepath.Join(k.dirs.Docker, "containers/id/id-json.log"), filepath.Join(k.dirs.Docker, "key-json.log")
	dir := filepath.Join(k.dirs.Pods, "x_p_1/c")
	write(t, target, "old\n")
	write(t, key, "private")
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.Symlink(target, filepath.Join(dir, "0.log")))
	must(t, os.Symlink(k.dirs.Docker+"/containers/../key-json.log", filepath.Join(dir, "1.log")))
	k.scan()
	must(t, os.Rename(target, target+".1"))
	write(t, target, "new\n")
	k.scan()
	must(t, os.RemoveAll(dir))
	k.scan()
	got := k.store.kept()
	if len(got) != 2 || got["x_p_1/c/0.log"] != "new\n" || strings.Contains(fmt.Sprint(got), "private") {
		t.Errorf("kept %q, want the old and the new log", got)
	}
}

func TestDockerRotatesBeforeTheSymlinkExists(t *testing.T) {
	k := newKeeper(t, DefaultLimits)
	target, dir := filepath.Join(k.dirs.Docker, "containers/id/id-json.log"), filepath.Join(k.dirs.Pods, "x_p_1/c")
	write(t, target+".1", "first\n")
	must(t, os.Chtimes(target+".1", time.Unix(1, 0), time.Unix(1, 0)))
	write(t, target, "second\n")
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.Symlink(target, filepath.Join(dir, "0.log")))
	k.scan()
	must(t, os.Rename(target+".1", target+".2"))
	k.scan()
	must(t, os.RemoveAll(dir))
	k.scan()
	if diff := cmp.Diff(map[string]string{"x_p_1/c/0.log.19700101-000001.000000": "first\n", "x_p_1/c/0.log": "second\n"}, k.store.kept()); diff != "" {
		t.Errorf("kept (-want +got):\n%s", diff)
	}
}

// delete writes a log that was last modified at a Unix time, and deletes it.
func (k *logKeeper) delete(t *testing.T, name, text string, modified int64) {
	t.Helper()
	log := filepath.Join(k.dirs.Pods, name)
	write(t, log, text)
	must(t, os.Chtimes(log, time.Time{}, time.Unix(modified, 0)))
	k.scan()
	must(t, os.Remove(log))
	k.scan()
}

func TestOldestLogsAreDropped(t *testing.T) {
	const size = overhead + 4
	k := newKeeper(t, Limits{Logs: 4 * size, ContainerLogs: 2 * size, Journal: 1 << 20})
	k.delete(t, "x_quiet_1/c/0.log", "aaaa", 1)
	for i := range 5 {
		k.delete(t, fmt.Sprintf("x_noisy_2/c/%d.log", i), "bbbb", int64(10+i))
	}
	want := map[string]string{"x_quiet_1/c/0.log": "aaaa", "x_noisy_2/c/3.log": "bbbb", "x_noisy_2/c/4.log": "bbbb"}
	if diff := cmp.Diff(want, k.store.kept()); diff != "" {
		t.Errorf("after a noisy container (-want +got):\n%s", diff)
	}

	end := strings.Repeat("c", 2*size-overhead)
	k.delete(t, "x_huge_3/c/0.log", "start"+end, 20)
	want = map[string]string{"x_noisy_2/c/3.log": "bbbb", "x_noisy_2/c/4.log": "bbbb", "x_huge_3/c/0.log": end}
	if !cmp.Equal(want, k.store.kept()) {
		t.Errorf("after a huge log, kept %.20q", k.store.kept())
	}
	if got := xslices.Distinct(k.store.dropped()); !slices.Equal(got, []string{"x_noisy_2/c", "x_huge_3/c", "x_quiet_1/c"}) {
		t.Errorf("dropped %q", got)
	}
	if _, err := os.Stat(filepath.Join(k.store.dir, history.LogsDir, "x_quiet_1")); err == nil {
		t.Error("an empty directory stays")
	}
}

func TestLogsFromBeforeTheResetAreNotKept(t *testing.T) {
	k := newKeeper(t, DefaultLimits)
	reset := filepath.Join(k.store.dir, history.ResetFile)
	write(t, reset, "\n")
	must(t, os.Chtimes(reset, time.Time{}, time.Unix(100, 0)))
	k.delete(t, "x_old_1/c/0.log", "old", 99)
	k.delete(t, "x_new_2/c/0.log", "new", 101)
	if diff := cmp.Diff(map[string]string{"x_new_2/c/0.log": "new"}, k.store.kept()); diff != "" {
		t.Errorf("kept (-want +got):\n%s", diff)
	}
}

func TestOldestEntriesAreDropped(t *testing.T) {
	s := open(t, Limits{Deleted: 2000, Journal: 1 << 20})
	add := func(revision int64) {
		s.add(history.Entry{Deleted: &history.Deleted{Revision: revision, Value: make([]byte, 200)}})
	}
	for revision := range int64(4) {
		add(revision)
	}
	if got := s.entries(history.DeletedFile); len(got) != 4 || len(s.dropped()) > 0 {
		t.Errorf("%d entries, dropped %q", len(got), s.dropped())
	}
	add(4)
	revisions := xslices.Map(s.entries(history.DeletedFile), func(e history.Entry) int64 { return e.Deleted.Revision })
	if !slices.Equal(revisions, []int64{2, 3, 4}) || !slices.Equal(s.dropped(), []string{history.DeletedFile}) {
		t.Errorf("revisions %v, dropped %q", revisions, s.dropped())
	}
}

// fakeEtcd holds the versions of one key, and reports its deletion to each watcher.
type fakeEtcd struct {
	etcdserverpb.UnimplementedKVServer
	etcdserverpb.UnimplementedWatchServer
	versions []*mvccpb.KeyValue
}

func (f *fakeEtcd) Range(_ context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	response := &etcdserverpb.RangeResponse{}
	for _, version := range f.versions {
		if version.ModRevision <= r.Revision {
			response.Kvs = []*mvccpb.KeyValue{version}
		}
	}
	return response, nil
}

func (f *fakeEtcd) Watch(stream etcdserverpb.Watch_WatchServer) error {
	header, last := &etcdserverpb.ResponseHeader{}, f.versions[len(f.versions)-1]
	events := []*mvccpb.Event{
		{Kv: &mvccpb.KeyValue{Key: []byte("/registry/masterleases/10.0.0.1")}, PrevKv: last},
		{Kv: &mvccpb.KeyValue{Key: []byte("/registry/pods/x/p"), ModRevision: 99}, PrevKv: last},
	}
	_, _ = stream.Recv()
	_ = stream.Send(&etcdserverpb.WatchResponse{Header: header, Created: true})
	_ = stream.Send(&etcdserverpb.WatchResponse{Header: header, Events: events})
	<-stream.Context().Done()
	return nil
}

type etcdMember interface {
	etcdserverpb.KVServer
	etcdserverpb.WatchServer
}

func serve(t *testing.T, member etcdMember) Connector {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	etcdserverpb.RegisterKVServer(server, member)
	etcdserverpb.RegisterWatchServer(server, member)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.GracefulStop) // returns only if the recorder ends its watch, as etcd needs
	return func(ctx context.Context) (*clientv3.Client, error) {
		return etcd.Dial(ctx, listener.Addr().String(), nil)
	}
}

func TestDeletedObjectIsRecordedAsItWasBefore(t *testing.T) {
	const running = `{"metadata":{},"status":"running"}`
	member := &fakeEtcd{versions: []*mvccpb.KeyValue{
		{ModRevision: 3, Value: []byte(`{"metadata":{},"status":"pending"}`)},
		{ModRevision: 5, Value: []byte(running)},
		{ModRevision: 8, Value: []byte(`{"metadata":{"deletionTimestamp":"2026-01-02T03:04:35Z","deletionGracePeriodSeconds":30}}`)},
		{ModRevision: 9, Value: []byte(`{"metadata":{"deletionTimestamp":"2026-01-02T03:04:05Z"},"status":"killed"}`)},
	}}
	connect := serve(t, member)
	s := open(t, DefaultLimits)
	background(t, func(ctx context.Context) {
		attempts := 0
		s.RecordDeleted(ctx, func(ctx context.Context) (*clientv3.Client, error) {
			if attempts++; attempts == 1 {
				return nil, errors.New("etcd is starting")
			}
			return connect(ctx)
		})
	})
	await(t, func() bool { return len(s.entries(history.DeletedFile)) > 0 })
	want := &history.Deleted{Key: "/registry/pods/x/p", Revision: 99, Requested: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Value: []byte(running)}
	if diff := cmp.Diff(want, s.entries(history.DeletedFile)[0].Deleted); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// podWatch lists no pods, and then sends what the test says.
type podWatch struct{ cache.ListWatch }

func (podWatch) IsWatchListSemanticsUnSupported() bool { return true }

func TestEachExitIsRecordedOnce(t *testing.T) {
	changes := watch.NewFakeWithChanSize(10, false)
	pods := &podWatch{cache.ListWatch{
		ListWithContextFunc:  func(context.Context, metav1.ListOptions) (runtime.Object, error) { return &corev1.PodList{}, nil },
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return changes, nil },
	}}
	for _, id := range []string{"first", "first", "second"} {
		ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ContainerID: id, ExitCode: 1}}
		changes.Modify(&corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{LastTerminationState: ended}}}})
	}
	s := open(t, DefaultLimits)
	background(t, func(ctx context.Context) { s.RecordExits(ctx, pods) })
	await(t, func() bool { return len(s.entries(history.JournalFile)) >= 2 })
	got := xslices.Map(s.entries(history.JournalFile), func(e history.Entry) string { return e.Exit.ID })
	if !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("exits = %q", got)
	}
}
