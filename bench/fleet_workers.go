package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"
)

// The clients of a fleet run in worker processes, because the limit on open files is per process.
// A worker reads JSON from stdin, a fleetShare and then fleetOrders, and writes a fleetReport to
// stdout for each order. It exits when stdin ends.

const clientsPerWorker = 15_000

// fleetPlan describes a fleet. Workers derive everything else from it, and so agree on it.
type fleetPlan struct {
	Clients, Services, Subscriptions int
	Changes, Rate                    int // in total, and per second
	HealthCheckInterval              time.Duration
	Prefix, Namespace, Token         string
}

// instances returns the instances: client i registers instance i.
func (p fleetPlan) instances() Fleet {
	return Fleet{Services: p.Services, Instances: p.Clients/p.Services + 1, Prefix: p.Prefix, Namespace: p.Namespace, OwnAddresses: true}
}

// fleetShare is the clients of one worker.
type fleetShare struct {
	fleetPlan
	Addrs        []string
	First, Count int
}

type fleetStep int

const (
	stepRegister fleetStep = iota
	stepSubscribe
	stepChange
)

type fleetOrder struct {
	Step  fleetStep
	Begin time.Time
}

// fleetReport has figures only after stepChange.
type fleetReport struct {
	Pushes, Checks, Missed int
	PushBytes              int64
	Latency                *hdrhistogram.Snapshot
}

type fleetWorker struct {
	cmd     *exec.Cmd
	orders  io.WriteCloser
	reports *json.Decoder
	stderr  bytes.Buffer
}

type fleetWorkers []*fleetWorker

// startFleetWorkers starts the workers of a fleet. Call stop even after an error.
func startFleetWorkers(ctx context.Context, plan fleetPlan, addrs []string) (all fleetWorkers, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this executable: %w", err)
	}
	if err := checkFileLimit(min(plan.Clients, clientsPerWorker)); err != nil {
		return nil, err
	}
	for first := 0; first < plan.Clients; first += clientsPerWorker {
		w := &fleetWorker{cmd: exec.CommandContext(ctx, self, "fleet-worker")}
		w.cmd.Stderr = &w.stderr
		stdin, inErr := w.cmd.StdinPipe()
		stdout, outErr := w.cmd.StdoutPipe()
		if err := firstError(inErr, outErr, w.cmd.Start()); err != nil {
			return all, fmt.Errorf("start a worker: %w", err)
		}
		w.orders, w.reports, all = stdin, json.NewDecoder(stdout), append(all, w)
		share := fleetShare{fleetPlan: plan, Addrs: addrs, First: first, Count: min(clientsPerWorker, plan.Clients-first)}
		if json.NewEncoder(stdin).Encode(share) != nil {
			return all, w.failure()
		}
	}
	return all, nil
}

// do runs a step on all workers at once, and returns their reports.
func (all fleetWorkers) do(step fleetStep) ([]fleetReport, error) {
	order := fleetOrder{Step: step, Begin: time.Now()}
	for _, w := range all {
		if json.NewEncoder(w.orders).Encode(order) != nil {
			return nil, w.failure()
		}
	}
	reports := make([]fleetReport, len(all))
	for i, w := range all {
		if w.reports.Decode(&reports[i]) != nil {
			return nil, w.failure()
		}
	}
	return reports, nil
}

// failure returns why a worker has exited.
func (w *fleetWorker) failure() error {
	w.orders.Close()
	return fmt.Errorf("a worker failed (%v): %s", w.cmd.Wait(), bytes.TrimSpace(bytes.TrimPrefix(w.stderr.Bytes(), []byte("Error:"))))
}

func (all fleetWorkers) stop() {
	for _, w := range all {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
}

func fleetWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use: "fleet-worker", Short: "Run some clients of a fleet", Hidden: true, SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			in := json.NewDecoder(cmd.InOrStdin())
			var share fleetShare
			if err := in.Decode(&share); err != nil {
				return fmt.Errorf("read the plan: %w", err)
			}
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			orders := make(chan fleetOrder, 1) // the next one follows this one's report
			go func() {                        // exits with the process
				defer cancel()
				for order := (fleetOrder{}); in.Decode(&order) == nil; {
					orders <- order
				}
			}()
			return runFleetClients(ctx, share, orders, json.NewEncoder(cmd.OutOrStdout()))
		},
	}
}
