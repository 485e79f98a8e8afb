package docker

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestNetworkNamespaceIsTheCallingThreads(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so the thread ends with the test
	if inOtherNetwork(os.Getpid()) {
		t.Fatal("this process is reported to be in another network namespace")
	}
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("cannot create a network namespace: %v", err)
	}
	if inOtherNetwork(os.Getpid()) {
		t.Error("only the main thread of the other process was compared")
	}
	if !inOtherNetwork(os.Getppid()) {
		t.Error("the main thread's namespace was taken for the calling thread's")
	}
}
