package switchover

// Metrics is the response of upgrade/ops/metrics, in Nacos's order.
type Metrics struct {
	Upgraded        bool // runs as 2.0
	All20X          bool // no member runs 1.X
	DoubleWrite     bool
	DelayTasks      int // services that differ between the data models
	Services1       int
	Instances1      int
	Services2       int
	Instances2      int
	Subscribers2    int
	OwnServices1    int // services that this node is responsible for
	OwnInstances1   int
	Ephemeral2      int // this and the next count services
	Persistent2     int
	EphemeralInst2  int
	PersistentInst2 int
	Only1, Only2    []string // namespace##group@@service
}
