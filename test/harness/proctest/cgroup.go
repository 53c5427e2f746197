package proctest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	cpuPeriod  = 100_000 // in microseconds; the kernel's default
)

var cgroups atomic.Int64

// Cgroup limits a server as a container does. It needs root.
type Cgroup struct {
	owner testing.TB
	name  string
	v1    bool
	dirs  []string // one for each hierarchy with a limit
}

// NewCgroup returns a cgroup that is removed when t ends. Start its servers afterwards, so that they
// are killed before that.
func NewCgroup(t testing.TB) *Cgroup {
	_, err := os.Stat(cgroupRoot + "/memory/memory.limit_in_bytes")
	return &Cgroup{owner: t, name: fmt.Sprintf("nactor-test-%d-%d", os.Getpid(), cgroups.Add(1)), v1: err == nil}
}

// LimitCPU sets the CPU limit, also of running servers. 0 lifts it.
func (g *Cgroup) LimitCPU(t testing.TB, cores float64) {
	t.Helper()
	file, quota := "cpu.max", "max"
	if g.v1 {
		file, quota = "cpu.cfs_quota_us", "-1"
	}
	if cores > 0 {
		quota = strconv.Itoa(int(cores * cpuPeriod))
	}
	g.set(t, "cpu", file, quota)
}

// LimitMemory sets the memory limit.
func (g *Cgroup) LimitMemory(t testing.TB, mib int) {
	t.Helper()
	file := "memory.max"
	if g.v1 {
		file = "memory.limit_in_bytes"
	}
	g.set(t, "memory", file, strconv.Itoa(mib<<20))
}

func (g *Cgroup) set(t testing.TB, controller, file, value string) {
	t.Helper()
	dir := filepath.Join(cgroupRoot, g.name)
	if g.v1 {
		dir = filepath.Join(cgroupRoot, controller, g.name)
	}
	if !slices.Contains(g.dirs, dir) && os.Mkdir(dir, 0o755) == nil {
		g.dirs = append(g.dirs, dir)
		g.owner.Cleanup(func() { os.Remove(dir) })
	}
	file = filepath.Join(dir, file)
	_, err := os.Stat(file) // only the kernel can have created it
	RequireMachine(t, err == nil, "root, and writable cgroups with the "+controller+" controller")
	if err := os.WriteFile(file, []byte(value), 0); err != nil {
		t.Fatal(err)
	}
}

// Prefix returns a [Spec.Prefix] that puts a server under the limits that have been set or lifted.
func (g *Cgroup) Prefix() []string {
	var script string
	for _, dir := range g.dirs {
		script += "echo $$ >" + dir + "/cgroup.procs && "
	}
	return []string{"sh", "-c", script + `exec "$@"`, "sh"}
}
