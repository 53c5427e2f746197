package actorpb

import (
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

// generated encodes registrations with the generated types.
func generated(key naming.Key, list []naming.Registration, now naming.Instant) *Service {
	out := &Service{Key: FromKey(key)}
	for _, r := range list {
		pb := &Registration{Version: fromVersion(r.Version), Instance: FromInstance(r.Instance), Judged: r.HealthTime}
		pb.Health = map[naming.Health]uint32{naming.Unhealthy: 1, naming.Expired: 2}[r.Health]
		if r.SilentSince != 0 {
			pb.Silent = new(uint32(now.Since(r.SilentSince).Milliseconds()))
		}
		if r.Instance == nil && r.Addr != (naming.Addr{}) {
			pb.Instance = &Instance{Ip: r.IP, Port: uint32(r.Port), Cluster: r.Cluster, Ephemeral: r.Ephemeral}
		}
		if r.Health == naming.Expired {
			pb.Ended = uint32(now.Since(r.RemovedAt).Milliseconds())
		}
		out.Registrations = append(out.Registrations, pb)
	}
	return out
}

// Registrations survive a round trip, and their encoding matches actorpb.proto.
func TestRegistrationsRoundTrip(t *testing.T) {
	key := naming.Key{Namespace: "n", Group: naming.DefaultGroup, Name: "订单"}
	const removedAt, sent, skew = naming.Instant(time.Minute), naming.Instant(time.Minute + time.Second),
		3 * time.Second // skew is between the two nodes' clocks
	connected := &naming.Instance{ID: "own", IP: "::1", Port: 1, Cluster: "c", Ephemeral: true, Client: &naming.Client{ID: "7", Node: "a"}}
	randtest.Check(t, func(t *rapid.T) {
		all := []naming.Registration{connected.Registration()}
		for _, events := range history(t) {
			for _, event := range events {
				if r, ok := event.Registration(); ok {
					if r.Health == naming.Expired {
						r.RemovedAt = removedAt
					}
					if r.SilentSince != 0 {
						r.SilentSince = removedAt
					}
					all = append(all, r)
				}
			}
		}
		check := func(got []naming.Registration, err error) {
			if err != nil || len(got) != len(all) {
				t.Fatalf("got %+v, %v, want %+v", got, err, all)
			}
			for i := range got {
				if in, want := got[i].Instance, all[i].Instance; in != nil { // version and health are encoded in the registration
					in.Healthy, in.Version, in.HealthTime = want.Healthy, want.Version, want.HealthTime
					in.Clock = want.Clock // local to each node
				}
				if got[i].SilentSince != 0 {
					got[i].SilentSince = got[i].SilentSince.Add(-skew)
				}
				if got[i].Health == naming.Expired {
					got[i].RemovedAt = got[i].RemovedAt.Add(-skew)
				}
			}
			if !reflect.DeepEqual(got, all) {
				t.Fatalf("got %+v, want %+v", got, all)
			}
		}
		check(DecodeRegistrations(EncodeRegistrations(all, sent), sent.Add(skew)))

		ours, want, read := EncodeService(key, all, sent), generated(key, all, sent), &Service{}
		if err := proto.Unmarshal(ours, read); err != nil || !proto.Equal(read, want) {
			t.Fatalf("the generated code reads %v, %v, want %v", read, err, want)
		}
		theirs, err := proto.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		withUnknownField := protowire.AppendString(protowire.AppendTag(theirs, 99, protowire.BytesType), "a field of a later release")
		for _, b := range [][]byte{ours, withUnknownField} {
			gotKey, got, err := DecodeService(b, sent.Add(skew))
			clear(b) // the result must not alias it
			if check(got, err); gotKey != key {
				t.Fatalf("got %v, want %v", gotKey, key)
			}
		}
	})
}

func TestCorruptServicesAreRejected(t *testing.T) {
	encode := func(value string) []byte {
		in := &naming.Instance{IP: "1", Ephemeral: true, Metadata: naming.NewMetadata(naming.Pair{Key: "k", Value: value})}
		return EncodeService(naming.Key{Name: "s"}, []naming.Registration{in.Registration(), {}}, 0)
	}
	for name, b := range map[string][]byte{
		"truncated": encode("v")[:30], "invalid UTF-8": encode("\xff"), "zeros": append(encode("v"), 0, 0),
	} {
		if _, list, err := DecodeService(b, 0); err == nil {
			t.Errorf("%s: read as %+v", name, list)
		}
	}
}

// FuzzRegistrations checks that any input from another node is either rejected or can be merged.
func FuzzRegistrations(f *testing.F) {
	in := &naming.Instance{IP: "1", Port: 1, Cluster: "c", Ephemeral: true, Version: naming.Version{Time: 5}, HealthTime: 5}
	for _, r := range []naming.Registration{in.Registration(), {Addr: in.Addr(), Ephemeral: true, Health: naming.Expired}, {}} {
		f.Add(EncodeService(naming.Key{}, []naming.Registration{r, r}, 0))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		timestamp := func() uint64 { return 9 }
		views := replica.New(func() naming.Instant { return 0 }, nil)
		views.Load(naming.Saved{Instances: []*naming.Instance{{IP: "2", Port: 1, Cluster: "c"}}})
		for _, from := range []replica.Source{replica.FromReplica, replica.FromOwner, replica.AtOwner, replica.AtNewOwner} {
			if _, list, err := DecodeService(data, 0); err == nil {
				views.Merge(naming.Key{}, list, from, timestamp)
			}
		}
	})
}

// A publication survives a round trip. Its first instance is in the field of a single registration.
func TestPublicationRoundTrip(t *testing.T) {
	const now = naming.Instant(time.Hour)
	p := naming.NewPublication(&naming.Client{ID: "7", Node: "a"}, naming.Version{Time: 5, Node: 1}, []*naming.Instance{
		{IP: "::1", Port: 1, Cluster: "c", Weight: 2, Enabled: true, Healthy: true, Metadata: naming.NewMetadata(naming.Pair{Key: "protocol", Value: "dubbo"})},
		{IP: "::1", Port: 1, Cluster: "c", Weight: 2, Metadata: naming.NewMetadata(naming.Pair{Key: "protocol", Value: "tri"})},
	})
	orphan, tombstone := p.Detach().Registration(), p.Withdrawal().Registration()
	orphan.SilentSince, tombstone.RemovedAt = now.Add(-time.Second), now
	all := []naming.Registration{p.Registration(), orphan, tombstone}
	encoded := EncodeRegistrations(all, now)
	if got, err := DecodeRegistrations(encoded, now); err != nil || !reflect.DeepEqual(got, all) {
		t.Errorf("got %+v, %v, want %+v", got, err, all)
	}
	read := &Registration{}
	if err := proto.Unmarshal(encoded[0], read); err != nil || !proto.Equal(read.Instance, FromInstance(p.Instances[0])) ||
		len(read.More) != 1 || read.Publisher.GetClient() != "7" {
		t.Errorf("the generated code reads %v, %v", read, err)
	}
	want := naming.Publish{Publication: p, Named: &naming.Addr{IP: "::1"}, Closed: true}
	if pb, _ := FromCommand(1, naming.Key{}, want, naming.Version{}); !reflect.DeepEqual(pb.Naming(), want) {
		t.Errorf("the command became %+v", pb.Naming())
	}
}
