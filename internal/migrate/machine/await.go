package machine

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"

	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// Exited returns an error if the server of [Machine.Launch] has exited. It returns nil if the server
// is running, or was started otherwise.
func (m *Machine) Exited() error {
	select {
	case status := <-m.exited:
		m.exitErr = fmt.Errorf("the server has exited (%v): see the end of %s", status, outputFile(m.Home))
	default:
	}
	return m.exitErr
}

// Poll calls cond until it succeeds, or the launched server exits.
func (m *Machine) Poll(ctx context.Context, interval time.Duration, cond func() error) error {
	err := wake.Retry(ctx, interval, func() error {
		if m.ensure != nil {
			m.exitErr = m.ensure()
		}
		if m.Exited() != nil {
			return nil
		}
		return cond()
	})
	return cmp.Or(m.exitErr, err)
}

// CheckReady returns an error until the Nactor server is ready.
func (m *Machine) CheckReady(ctx context.Context) error { return m.Env.Ready(ctx, m.Config.DataDir()) }

// How long the start of a server may make no progress.
const (
	nactorStartTimeout = 2 * time.Minute
	JavaStartTimeout   = 10 * time.Minute
)

// startupProgress finds the count, such as of services or of nodes, in the reason why a server is not ready.
var startupProgress = regexp.MustCompile(`(\d+) of (\d+)`)

// AwaitNactor polls until cond succeeds, or the new server exits or makes no progress in starting.
func (m *Machine) AwaitNactor(ctx context.Context, interval time.Duration, cond func(context.Context) error) error {
	ctx, cancel := progress.WithTimeout(ctx, nactorStartTimeout)
	defer cancel()
	return m.Poll(ctx, interval, func() error {
		err := cond(ctx)
		if count := startupProgress.FindStringSubmatch(fmt.Sprint(err)); count != nil {
			done, _ := strconv.Atoi(count[1])
			total, _ := strconv.Atoi(count[2])
			progress.Report(ctx, "the new server is starting", done, total)
		}
		return err
	})
}

// WatchJavaStart returns a context that ends once the starting Java node makes no progress. It reports
// that progress until stop returns.
func (m *Machine) WatchJavaStart(parent context.Context) (_ context.Context, stop func()) {
	ctx, cancel := progress.WithTimeout(parent, JavaStartTimeout)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for since := time.Now(); wake.Sleep(ctx, JavaStartTimeout/10) == nil; {
			progress.Report(ctx, "files that Java has written", startProgress(m.Home, since), 0)
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

// startProgress returns a number that grows while a Java node starts: that of the files which it has
// begun to write. Their sizes tell nothing, because a node that hangs keeps logging.
func startProgress(home string, since time.Time) (files int) {
	for _, dir := range []string{"data", "logs"} {
		_ = fs.WalkDir(os.DirFS(filepath.Join(home, dir)), ".", func(_ string, entry fs.DirEntry, err error) error {
			if err != nil {
				return nil // the node deletes files too
			}
			if info, err := entry.Info(); err == nil && info.Size() > 0 && info.ModTime().After(since) {
				files++
			}
			return nil
		})
	}
	return files
}
