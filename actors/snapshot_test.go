package actors_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/internal/naming"
)

// Instances are listed again after a restart, and expire if their clients do not come back.
func TestSnapshotRestoresInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := actorstest.Start(t, actors.Config{}, nil)
		beats, abandoned, connected := instance(1, true), instance(2, true), instance(3, true)
		connected.Client = naming.MirrorClient(before.Table.Process())
		gone, persistent := instance(4, true), instance(5, false)
		for _, in := range []*naming.Instance{beats, abandoned, connected, gone, persistent} {
			if _, err := before.Do(t.Context(), named(0), naming.Register{Instance: in}); err != nil {
				t.Fatal(err)
			}
		}
		p := naming.NewPublication(&naming.Client{ID: "c1", Node: before.Table.Process()}, before.NewVersion(), []*naming.Instance{instance(6, true)})
		if _, err := before.Do(t.Context(), named(0), naming.Publish{Publication: p}); err != nil {
			t.Fatal(err)
		}
		var file bytes.Buffer
		writeDelta := func() {
			if err := before.WriteChanges(&file); err != nil {
				t.Fatal(err)
			}
		}
		writeDelta()
		if _, err := before.Do(t.Context(), named(0), naming.Deregister{Addr: gone.Addr(), Ephemeral: true}); err != nil {
			t.Fatal(err)
		}
		writeDelta()
		size := file.Len()
		if writeDelta(); file.Len() != size {
			t.Error("unchanged services are written again")
		}
		var full bytes.Buffer
		if err := before.WriteSnapshot(&full); err != nil || full.Len() >= size {
			t.Errorf("a full snapshot takes %d bytes, the deltas %d: %v", full.Len(), size, err)
		}
		torn := bytes.NewReader(file.Bytes()[:file.Len()-1])

		after := actorstest.Start(t, actors.Config{}, nil)
		if n, err := after.ReadSnapshot(&file); n != 2 || err != nil {
			t.Fatal(n, err)
		}
		time.Sleep(2 * naming.DefaultDeleteTimeout) // a large snapshot loads slowly, and no heartbeats arrive meanwhile
		after.Resume(t.Context())
		healthy := func(in *naming.Instance) bool {
			listed := after.Listed(named(0), in.Addr())
			return listed != nil && listed.Healthy
		}
		if !healthy(beats) || !healthy(abandoned) || !healthy(connected) || !healthy(p.Instances[0]) || healthy(gone) || healthy(persistent) {
			t.Error("want exactly the ephemeral instances listed before the restart")
		}
		for range 7 {
			time.Sleep(naming.DefaultBeatInterval)
			if res, err := after.Do(t.Context(), named(0), naming.Beat{Addr: beats.Addr()}); err != nil || !res.Known {
				t.Fatal(res, err)
			}
		}
		if !healthy(beats) || after.Listed(named(0), abandoned.Addr()) != nil || after.Listed(named(0), connected.Addr()) != nil {
			t.Error("after 35 s want only the instance that sends heartbeats")
		}

		if n, err := actorstest.Start(t, actors.Config{}, nil).ReadSnapshot(torn); n != 1 || err == nil {
			t.Errorf("a torn file: %d services, %v", n, err)
		}
	})
}

// The cost of a change does not depend on the number of services.
func TestOnlyChangedServicesAreWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services = 4 * naming.Partitions // so that they share partitions
		n := actorstest.Start(t, actors.Config{}, nil)
		register := func(count, in int) {
			for i := range count {
				if _, err := n.Do(t.Context(), named(i), naming.Register{Instance: instance(in, true)}); err != nil {
					t.Fatal(err)
				}
			}
		}
		after := actorstest.Start(t, actors.Config{}, nil)
		writes := func(write func(io.Writer) error, want int) {
			t.Helper()
			var file bytes.Buffer
			if err := write(&file); err != nil {
				t.Fatal(err)
			}
			if got, err := after.ReadSnapshot(&file); got != want || err != nil {
				t.Errorf("%d services are written, want %d: %v", got, want, err)
			}
			if got, want := after.Views.Counts(), n.Views.Counts(); got != want {
				t.Errorf("restored: %+v, want %+v", got, want)
			}
		}
		register(services, 1)
		writes(n.WriteSnapshot, services)
		register(10, 2)
		writes(n.WriteChanges, 10)
		register(20, 3)
		writes(n.WriteSnapshot, services)
		writes(n.WriteChanges, 0)
	})
}

// After any registrations, publications, timeouts, removals and switches, the persisted deltas add up
// to what is listed.
func TestChangesAddUp(t *testing.T) {
	const services = 4
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			before := actorstest.Start(t, actors.Config{}, nil)
			var file bytes.Buffer
			for step := range uint64(80) {
				if random.IntN(15) == 0 {
					before.Host.SetLayout(naming.Layout{Serves: before.Views.DataModel().Other(), DoubleWrite: true})
				}
				in := instance(random.IntN(3), true)
				in.Weight, in.Cluster = float64(1+random.IntN(3)), fmt.Sprint("c", random.IntN(2))
				var cmd naming.Command = naming.Register{Instance: in}
				switch random.IntN(6) {
				case 0:
					cmd = naming.Deregister{Addr: in.Addr(), Ephemeral: true}
				case 1:
					client := &naming.Client{ID: fmt.Sprint("c", random.IntN(2)), Node: before.Table.Process()}
					version := naming.Version{Time: step + 1, Node: 1}
					cmd = naming.Publish{Publication: naming.NewPublication(client, version, []*naming.Instance{in}[:min(1, random.IntN(3))])}
				}
				if _, err := before.Do(t.Context(), named(random.IntN(services)), cmd); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Duration(random.IntN(5000)) * time.Millisecond)
				synctest.Wait()
				if err := before.WriteChanges(&file); err != nil {
					t.Fatal(err)
				}
			}
			after := actorstest.Start(t, actors.Config{}, nil)
			if _, err := after.ReadSnapshot(&file); err != nil {
				t.Fatal(err)
			}
			for i := range services {
				if p := named(i).Partition(); after.Views.Checksum(p) != before.Views.Checksum(p) {
					t.Errorf("seed %d: restored %v, want %v", seed, after.Views.Registrations(p), before.Views.Registrations(p))
				}
			}
		})
	}
}

// The clients of a server that restarts again and again get one grace period, not one for each start.
func TestSnapshotKeepsTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := actorstest.Start(t, actors.Config{}, nil)
		batch := []*naming.Instance{instance(1, true), instance(2, true)}
		p := naming.NewPublication(&naming.Client{ID: "c1", Node: n.Table.Process()}, n.NewVersion(), batch)
		if _, err := n.Do(t.Context(), named(0), naming.Publish{Publication: p}); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		err := n.WriteSnapshot(&log)
		for start, want := range []bool{true, true, false, false} {
			time.Sleep(time.Millisecond)
			n = actorstest.Start(t, actors.Config{}, nil)
			_, readErr := n.ReadSnapshot(&log)
			n.Resume(t.Context())
			err = errors.Join(err, readErr, n.WriteSnapshot(&log))
			time.Sleep(11 * time.Second)
			if err = errors.Join(err, n.WriteChanges(&log)); err != nil {
				t.Fatal(err)
			}
			if listed := n.Listed(named(0), batch[1].Addr()) != nil; listed != want {
				t.Errorf("after start %d: listed %v", start+1, listed)
			}
		}
	})
}

// A snapshot of 0.2.0 has a registration for each instance of a connection.
func TestRegistrationsOfAConnectionLoadAsAPublication(t *testing.T) {
	var all []naming.Registration
	for i := range 3 {
		in := instance(1+i, true)
		in.Client, in.Version, in.HealthTime = &naming.Client{ID: "c", Node: "a"}, naming.Version{Time: 1}, 1
		all = append(all, in.Registration())
	}
	removed := naming.Registration{Addr: all[2].Addr, Ephemeral: true, Version: naming.Version{Time: 2}, Health: naming.Expired, HealthTime: 2}
	file := append(actors.SnapshotEntry(named(0), all), actors.SnapshotEntry(named(0), []naming.Registration{removed})...)
	loaded, err := actors.SnapshotInstances(bytes.NewReader(file))
	if got := loaded[named(0)]; err != nil || len(got) != 2 || !got[0].Published() || !got[1].Published() {
		t.Errorf("got %v and the error %v, want the two instances that were not removed, published", got, err)
	}
}
