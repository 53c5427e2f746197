package naming

import "testing"

func TestListedID(t *testing.T) {
	key := Key{"public", "G", "s"}
	generator := NewMetadata(Pair{MetaIDGenerator, "snowflake"})
	worker := &Instance{IP: "127.0.0.1", Port: 80, Cluster: "c", Metadata: generator}
	const workerID = "810746127628991617#c#G@@s" // must not change between releases
	override := &Override{Metadata: NewMetadata(Pair{MetaIDGenerator, "simple"})}
	for _, tt := range []struct {
		in   *Instance
		want string
	}{
		{&Instance{IP: "[::1]", Port: 80, Cluster: "c"}, "[::1]#80#c#G@@s"},
		{&Instance{ID: "own", Metadata: generator}, "own"},
		{worker, workerID},
		{override.Apply(worker), workerID},
	} {
		if got := tt.in.ListedID(key); got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
	neighbor := &Instance{IP: "127.0.0.1", Port: 81, Cluster: "c", Metadata: generator}
	if neighbor.ListedID(key) == workerID {
		t.Error("two instances have the same ID")
	}
}
