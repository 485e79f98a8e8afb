package inject

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

func burnCPU(ctx context.Context, m *Machine, o faultspec.Order) error {
	n := runtime.NumCPU()
	if text := o.Params[faultspec.ParamCPUs]; text != "" {
		var err error
		if n, err = strconv.Atoi(text); err != nil {
			return err
		}
	}
	runtime.GOMAXPROCS(n + 1) // one extra to handle cancellation
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			for ctx.Err() == nil {
				for range 1 << 20 {
				}
			}
		})
	}
	m.Ready()
	all.Wait()
	return nil
}

const (
	// defaultShare is the fraction of the node's free memory to use when no size is given.
	defaultShare = 0.9
	// hostReserve is how much memory must stay available on the host.
	hostReserve = 1 << 30
)

// checkMemory checks that enough memory is free for the fault, to avoid OOM kills on the host.
func checkMemory(_ context.Context, m *Machine, o faultspec.Order) error {
	_, err := m.sizeOf(o)
	return err
}

// sizeOf returns the number of bytes that a memory fault allocates.
func (m *Machine) sizeOf(o faultspec.Order) (int64, error) {
	wanted := int64(0)
	if text := o.Params[faultspec.ParamSize]; text != "" {
		var err error
		if wanted, err = faultspec.Size(text); err != nil {
			return 0, err
		}
	}
	free, limited, err := m.freeMemory()
	switch {
	case err != nil:
		return 0, err
	case !limited && wanted == 0:
		return 0, refuse("--%s is required because the node has no memory limit", faultspec.ParamSize)
	case wanted == 0:
		return int64(defaultShare * float64(free)), nil
	case wanted > free:
		return 0, refuse("not enough free memory: %d MiB available, %d MiB requested", free>>20, wanted>>20)
	}
	return wanted, nil
}

// memoryFiles lists the memory limit and usage files for cgroup v2 and v1.
var memoryFiles = [][2]string{
	{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory.current"},
	{"/sys/fs/cgroup/memory/memory.limit_in_bytes", "/sys/fs/cgroup/memory/memory.usage_in_bytes"},
}

// freeMemory returns how much memory the node can still allocate. This is the host's available
// memory minus hostReserve, but no more than the node's memory limit allows.
func (m *Machine) freeMemory() (free int64, limited bool, err error) {
	host, err := m.available()
	if err != nil {
		return 0, false, err
	}
	free = max(0, host-hostReserve)
	for _, files := range memoryFiles {
		limit, used := m.number(files[0]), m.number(files[1])
		// cgroup v1 reports "unlimited" as a value near MaxInt64.
		if limit > 0 && limit < math.MaxInt64/2 {
			return min(free, max(0, limit-used)), true, nil
		}
	}
	return free, false, nil
}

// number returns the integer in a file, or 0 on error.
func (m *Machine) number(file string) int64 {
	text, _ := os.ReadFile(m.path(file))
	n, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n
}

// available returns how much memory the host can provide without swapping.
func (m *Machine) available() (int64, error) {
	text, err := os.ReadFile(m.path("/proc/meminfo"))
	if err != nil {
		return 0, fmt.Errorf("reading available memory: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "MemAvailable:" {
			kib, err := strconv.ParseInt(fields[1], 10, 64)
			return kib << 10, err
		}
	}
	return 0, errors.New("reading available memory: /proc/meminfo has no MemAvailable line")
}

// fillMemory allocates memory and holds it until ctx is done.
func fillMemory(ctx context.Context, m *Machine, o faultspec.Order) error {
	size, err := m.sizeOf(o)
	if err != nil {
		return err
	}
	taken, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("allocating %d MiB of memory: %w", size>>20, err)
	}
	// Touch every page so that the kernel allocates it.
	for at := 0; at < len(taken) && ctx.Err() == nil; at += os.Getpagesize() {
		taken[at] = 1
	}
	m.Ready()
	<-ctx.Done()
	return unix.Munmap(taken)
}
