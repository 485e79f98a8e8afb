package podagent

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// archiveOf returns a tar archive with one file for each "name=text=serial" argument. The current
// user owns the files.
func archiveOf(t *testing.T, all ...string) []byte {
	t.Helper()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range all {
		parts := strings.Split(f, "=")
		err := w.WriteHeader(&tar.Header{
			Name: parts[0], Mode: 0o640, Size: int64(len(parts[1])), Uid: os.Getuid(), Gid: os.Getgid(), PAXRecords: map[string]string{nodespec.PodSerial: parts[2]},
		})
		if _, werr := io.WriteString(w, parts[1]); err != nil || werr != nil {
			t.Fatal(err, werr)
		}
	}
	must(t, w.Close())
	return out.Bytes()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q (%v), want %q", path, got, err, want)
	}
}

func TestRestoreWritesEachFileOnce(t *testing.T) {
	root := t.TempDir()
	must(t, restore(root, archiveOf(t, "etc/a=first=1", "etc/b=first=0"), false))
	wantFile(t, root+"/etc/b", "first")
	must(t, os.WriteFile(root+"/etc/a", []byte("the node's"), 0o600))
	must(t, restore(root, archiveOf(t, "etc/a=first=1", "etc/b=second=2"), true))
	wantFile(t, root+"/etc/a", "the node's")
	wantFile(t, root+"/etc/b", "second")
}

func TestEtcdMemberWithLostDiskDoesNotStart(t *testing.T) {
	root := t.TempDir()
	for range 2 { // the second run simulates a container restart
		if err := restore(root, archiveOf(t, "a=text=1"), true); !errors.Is(err, errDiskLost) || files.Exists(root+"/a") {
			t.Fatalf("got %v", err)
		}
	}
}

func TestPackAndUnpack(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	must(t, unpack(bytes.NewReader(archiveOf(t, "../in/file=text=0")), from, nil))
	must(t, os.Symlink("file", from+"/in/link"))
	var stream bytes.Buffer
	must(t, pack(&stream, from, []string{"none", "in"}))
	must(t, unpack(&stream, to, nil))
	wantFile(t, to+"/in/link", "text")
	if info, err := os.Stat(to + "/in/file"); err != nil || info.Mode() != 0o640 {
		t.Errorf("got %v, %v", info, err)
	}
	for _, err := range []error{pack(&stream, from, []string{"none"}), unpack(&stream, to+"/none", nil)} {
		if failure.Code(err) != nodespec.PodNotFound {
			t.Errorf("got %v for what does not exist", err)
		}
	}
}

func TestTruncatedStreamKeepsTheOldFile(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/a", []byte("old"), 0o600))
	cut, _, _ := bytes.Cut(archiveOf(t, "a=new text=0"), []byte("text"))
	if err := unpack(bytes.NewReader(cut), dir, nil); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
	wantFile(t, dir+"/a", "old")
}

func TestPeerChanges(t *testing.T) {
	at := func(last byte) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, last}) }
	own, stays, gone, named, heard := at(1), at(2), at(3), at(4), at(5)
	table := []netlink.Neigh{
		{IP: stays.AsSlice(), HardwareAddr: floodMAC}, {IP: gone.AsSlice(), HardwareAddr: floodMAC}, {IP: heard.AsSlice(), HardwareAddr: hardwareAddr(heard)},
	}
	if got := peerChanges(table, []netip.Addr{own, stays, named}, []netip.Addr{own}); !maps.Equal(got, map[netip.Addr]bool{gone: false, named: true, heard: true}) {
		t.Errorf("got %v", got)
	}
	if got := peerChanges(table, nil, nil); !maps.Equal(got, map[netip.Addr]bool{heard: true}) {
		t.Errorf("without DNS got %v", got)
	}
}

func TestFullName(t *testing.T) {
	if got := fullName("nodes", "nameserver 192.0.2.1\nsearch kluster-a.svc.example svc.example\n"); got != "nodes.kluster-a.svc.example." {
		t.Errorf("got %q", got)
	}
}

func TestUsageOnBothCgroupVersions(t *testing.T) {
	for limit, cgroup := range map[int64]map[string]string{
		4096: {"cpu.stat": "usage_usec 2000\nuser_usec 1", "memory.current": "900", "memory.stat": "anon 1\ninactive_file 200", "memory.max": "max"},
		1000: {
			"cpuacct/cpuacct.usage": "2000000", "memory/memory.usage_in_bytes": "900",
			"memory/memory.stat": "inactive_file 1\ntotal_inactive_file 200", "memory/memory.limit_in_bytes": "1000",
		},
	} {
		root := t.TempDir()
		must(t, files.Write(root+"/proc/meminfo", []byte("MemTotal: 4 kB\n"), 0o644))
		for file, text := range cgroup {
			must(t, files.Write(filepath.Join(root, cgroupDir, file), []byte(text), 0o644))
		}
		if got := usageOf(root); got != (nodespec.PodUse{CPU: 2 * time.Millisecond, Memory: 700, MemoryLimit: limit}) {
			t.Errorf("got %+v of %v", got, cgroup)
		}
	}
}
