package server

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// memoryLimitInterval is how often the limit is read again. A container can be resized while it runs.
const memoryLimitInterval = 2 * time.Second

// setMemoryLimit lets GOMEMLIMIT default to 90% of the memory that the process may use, and follows that until
// ctx is done.
func setMemoryLimit(ctx context.Context) error {
	_, err := memlimit.Set(memlimit.WithProvider(availableMemory), memlimit.WithRefreshInterval(ctx, memoryLimitInterval))
	return err
}

// availableMemory returns the lowest of the machine's memory and the cgroup's limits.
func availableMemory() (uint64, error) {
	limit, err := memlimit.FromCgroup()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrCgroupsNotSupported), errors.Is(err, memlimit.ErrNoCgroup):
		limit = math.MaxUint64
	case err != nil:
		return 0, err // the previous limit stays
	}
	if machine, err := memlimit.FromSystem(); err == nil {
		limit = min(limit, machine)
	}
	return withoutOverhead(min(limit, memoryHigh(os.DirFS("/")))), nil
}

// memoryHigh returns the lowest memory.high of the process's cgroup v2 and its ancestors. Above it, the kernel
// throttles the process, which without swap is as bad as a kill.
func memoryHigh(root fs.FS) uint64 {
	lowest := uint64(math.MaxUint64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // a missing file sets no limit
	_, group, _ := strings.Cut("\n"+string(groups), "\n0::")
	group, _, _ = strings.Cut(group, "\n")
	for dir := path.Join("sys/fs/cgroup", group); strings.HasPrefix(dir, "sys/fs/cgroup"); dir = path.Dir(dir) {
		text, _ := fs.ReadFile(root, dir+"/memory.high")
		if n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil { // or "max"
			lowest = min(lowest, n)
		}
	}
	return lowest
}

// withoutOverhead lowers a small container's limit, of which the usual tenth would not hold the binary, the
// sockets and the files being written.
func withoutOverhead(limit uint64) uint64 {
	const small = 512 << 20
	if limit >= small {
		return limit
	}
	return limit - min(limit, small-limit)/10
}
