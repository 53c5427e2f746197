package rollout

import (
	"slices"
	"time"

	"nactor/internal/configs/center"
)

// App identifies an application: by the service that it registers, or else by a hash.
type App struct {
	Service string `json:"service,omitempty"` // group@@name
	// Kind stands for the configs that it listens to, or for a service that is not watched. With a
	// service it is 0, or [notServing].
	Kind uint64 `json:"kind,omitempty"`
}

// notServing marks the processes of a service whose instances get no traffic anyway.
const notServing = 1

// Sample is what runs at an address at one moment. It is immutable.
type Sample struct {
	IP        string
	Processes []center.Process
	Instances []Instance
}

// Instance is a registered instance at a listener's address.
type Instance struct {
	App     App
	Port    int
	Serving bool    // it is watched, and consumers are sent to it
	Checked bool    // its health URL was called
	Health  *Reason // nil unless that call failed, or could not be made
}

// apps returns the applications at the address. A process is taken for the instance beside it,
// unless there are more processes than ports, or processes of several kinds.
func (s *Sample) apps(o *Observation) (apps []App) {
	var ports []int
	for _, in := range s.Instances {
		if in.App.Service != "" && !in.Serving {
			in.App.Kind = notServing
		}
		apps, ports = addNew(apps, in.App), addNew(ports, in.Port)
	}
	mixed := slices.ContainsFunc(s.Processes, func(p center.Process) bool { return p.Kind != s.Processes[0].Kind })
	if mixed || len(s.Processes) > len(ports) {
		for i, p := range s.Processes {
			if slices.ContainsFunc(s.Processes[:i], func(q center.Process) bool { return q.Kind == p.Kind }) {
				continue
			}
			// One beside an instance may be that instance, so it cannot stand in for one that runs alone,
			// nor for those that outnumber the instances that they may be.
			app := App{Kind: p.Kind + uint64(min(len(ports), 1))}
			if len(ports) > 0 && s.hasSurplus(p.Kind, o) {
				app.Kind++
			}
			apps = addNew(apps, app)
		}
	}
	return apps
}

// hasSurplus reports whether some process of a kind is certainly none of the instances.
func (s *Sample) hasSurplus(kind uint64, o *Observation) bool {
	var ports []int
	for _, in := range s.Instances {
		if slices.Contains(o.kindsOf(in.App), kind) {
			ports = addNew(ports, in.Port)
		}
	}
	return len(slices.DeleteFunc(slices.Clone(s.Processes), func(p center.Process) bool { return p.Kind != kind })) > len(ports)
}

// kindsOf returns the kinds that a service's processes may be of: those at all of its addresses.
func (o *Observation) kindsOf(service App) []uint64 {
	if o.kinds == nil {
		o.kinds = map[App][]uint64{}
		for _, s := range o.Samples {
			for _, in := range s.Instances {
				var common []uint64
				earlier, seen := o.kinds[in.App]
				for _, p := range s.Processes {
					if !seen || slices.Contains(earlier, p.Kind) {
						common = addNew(common, p.Kind)
					}
				}
				if common != nil { // otherwise its process is not listening right now
					o.kinds[in.App] = common
				}
			}
		}
	}
	return o.kinds[service]
}

func addNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

func (s *Sample) serving() (n int) {
	for _, in := range s.Instances {
		if in.Serving {
			n++
		}
	}
	return n
}

// health returns the first result of a health call with a code, or nil.
func (s *Sample) health(code Code) *Reason {
	for _, in := range s.Instances {
		if in.Health != nil && in.Health.Code == code {
			return in.Health
		}
	}
	return nil
}

func (s *Sample) checked() bool {
	return slices.ContainsFunc(s.Instances, func(in Instance) bool { return in.Checked })
}

// holding returns how many processes have the content with an MD5.
func (s *Sample) holding(md5 string) (n int) {
	for _, p := range s.Processes {
		if p.MD5 == md5 {
			n++
		}
	}
	return n
}

const (
	// promptWindow is how soon after the change a failure must come to be blamed on it more than others.
	promptWindow = 5 * time.Second
	// settleTime is how long a new client gets to register and to listen to all of its configs.
	settleTime = 10 * time.Second
	// quietTime is how long after a loss what is left at a control's address counts as its normal state.
	quietTime = time.Minute
	// flakyTime is how long repeated failures keep a control from becoming a canary.
	flakyTime = 5 * time.Minute
)

// client is the history of the processes at one address. It is a canary, or else a control. Its
// times are those of [Evidence.Clock].
type client struct {
	IP     string        `json:"ip"`
	Canary bool          `json:"canary,omitempty"`
	Since  time.Duration `json:"since,omitempty"` // when it was first seen, or became a canary
	New    bool          `json:"new,omitempty"`   // it came during the rollout

	// Its normal state. For a canary, that is the one before the change.
	Apps       []App `json:"apps,omitempty"`
	Processes  int   `json:"processes,omitempty"`
	Instances  int   `json:"instances,omitempty"`  // that serve
	Registered bool  `json:"registered,omitempty"` // it has any

	// Its state now. A process that is between two long polls still counts as running.
	Running int  `json:"running,omitempty"`
	Serving int  `json:"serving,omitempty"`
	Sick    bool `json:"sick,omitempty"` // the last health call failed

	// A crash shows in several signals. Those of one outage count as one failure.
	Outages  int           `json:"outages,omitempty"`
	Exits    int           `json:"exits,omitempty"`
	FirstAt  time.Duration `json:"firstAt,omitempty"`
	FailedAt time.Duration `json:"failedAt,omitempty"` // last
	Flaps    bool          `json:"flaps,omitempty"`    // its last failure was a health call after one that passed
	Cause    *Reason       `json:"cause,omitempty"`
	Prompt   bool          `json:"prompt,omitempty"` // its first failure was within promptWindow

	FailedBefore bool `json:"failedBefore,omitempty"` // a canary that failed as a control
	Flaky        bool `json:"flaky,omitempty"`        // it kept failing before the change
	Excused      bool `json:"excused,omitempty"`      // a person has let the rollout go on without it

	sample, normal Sample
	absent         time.Duration // how long processes have been missing, without an exit
	missingSince   time.Duration
}

// moment is what the update of a client depends on besides its sample.
type moment struct {
	now, elapsed time.Duration
	tolerance    time.Duration
	// reconnecting means that processes and instances may be missing because of a node.
	reconnecting bool
}

// patience is how long a canary that has failed stays the only witness, before another is added.
func (m moment) patience() time.Duration { return min(m.tolerance, DefaultTolerance) }

var (
	disconnected = &Reason{Code: CanariesDisconnected}
	wentOffline  = &Reason{Code: InstancesLost}
)

func (c *client) failures() int { return max(c.Outages, c.Exits) }

// repeats returns the failures that a restart of each process would not explain.
func (c *client) repeats() int { return max(0, c.failures()-max(c.Processes, 1)) }

// struck returns how many of its processes have failed.
func (c *client) struck() int {
	return min(max(c.failures(), c.Processes-c.Running, c.Instances-c.Serving), max(c.Processes, 1))
}

// down reports whether it is worse off than in its normal state.
func (c *client) down() bool { return c.Running < c.Processes || c.Serving < c.Instances || c.Sick }

// missing reports whether it has lost something that has not counted as a failure yet.
func (c *client) missing() bool {
	return len(c.sample.Processes) < c.Running || c.sample.serving() < c.Serving
}

// keepsFailing reports whether the failures at an address suggest a loop of one of its processes.
func keepsFailing(failures, processes int) bool { return failures > min(processes, 2) }

func (c *client) flaky(now time.Duration) bool {
	return (c.Flaky || keepsFailing(c.failures(), c.Processes)) && now-c.FailedAt < flakyTime
}

// shows reports whether an application runs here in a state that a bad change can worsen.
func (c *client) shows(app App) bool {
	serves := func(in Instance) bool { return in.Serving && in.App == app }
	return c.Running >= c.Processes && (app.Service == "" || app.Kind == notServing || slices.ContainsFunc(c.sample.Instances, serves))
}

// settle makes a sample the normal state.
func (c *client) settle(s Sample, o *Observation) {
	if c.Apps == nil || !slices.Equal(s.Processes, c.normal.Processes) || !slices.Equal(s.Instances, c.normal.Instances) {
		c.Apps, c.normal = s.apps(o), s
	}
	c.Processes, c.Instances, c.Registered = c.Running, c.Serving, len(s.Instances) > 0
}

// enlist makes it a canary, with a clean record.
func (c *client) enlist(now time.Duration) {
	c.Canary, c.Since, c.FailedBefore, c.Flaky = true, now, c.failures() > 0, c.flaky(now)
	c.Outages, c.Exits, c.absent, c.Sick = 0, 0, 0, false
}

// update applies a sample and the exits since the last one, and reports whether it has failed.
func (c *client) update(s Sample, o *Observation, exits int, m moment) bool {
	wasDown, wasSick := c.down(), c.Sick
	cause, at := c.losses(s, exits, m)
	health := s.health(HealthFailed)
	c.sample, c.Sick = s, health != nil
	complete := c.Running >= c.Processes && len(s.Processes) >= c.Running
	// A lasting sickness counts again and again, but at first it may be a process that drains.
	interval := 4 * m.patience()
	if c.Prompt || c.repeats() > 0 {
		interval = m.patience() / 2
	}
	staysSick := c.Sick && wasSick && complete && c.Outages > 0 && m.now-c.FailedAt >= interval
	if cause == nil && (c.Sick && !wasSick || staysSick) {
		cause, at = health, m.now
	}
	if cause != nil {
		if c.failures() == 0 {
			c.FirstAt, c.Prompt = at, c.Canary && at-c.Since <= promptWindow
		}
		if !wasDown || staysSick || c.failures() == 0 {
			c.Outages++
		}
		if !m.reconnecting {
			c.Exits += exits
		}
		c.FailedAt, c.Cause, c.Flaps = at, cause, cause == health && !staysSick
	}
	steady := c.Running > 0 && len(s.Processes) == c.Running && s.serving() == c.Serving && !c.Sick
	// A canary that registers late must not go on standing in for the processes without instances.
	// If its instance is offline, the change may be why, so that does not pass for its normal state.
	registers := c.Canary && !c.Registered && len(s.Instances) > 0 && !c.down()
	if steady && (registers || !c.Canary && (!c.down() || m.now-c.FailedAt > quietTime)) {
		c.settle(s, o)
		if registers {
			c.Apps = slices.Clone(c.Apps)
			for i, app := range c.Apps {
				if app.Service != "" {
					c.Apps[i].Kind = 0
				}
			}
		}
	}
	return cause != nil
}

// losses updates the numbers of processes and instances. If one has fallen, it returns why and when.
func (c *client) losses(s Sample, exits int, m moment) (cause *Reason, at time.Duration) {
	n, before, serving := len(s.Processes), len(c.sample.Processes), s.serving()
	// One sample means little: a long poll that moves to another node may be in it twice, or not at all.
	c.Running = max(c.Running, min(n, before))
	if n >= c.Running || before >= c.Running {
		c.missingSince = m.now
	} else if !m.reconnecting {
		c.absent += m.elapsed
	}
	switch {
	case m.reconnecting:
		serving = max(serving, c.Serving)
	case exits > 0:
		cause, at = disconnected, m.now
	case c.absent >= m.tolerance:
		cause, at = disconnected, c.missingSince
	case serving < c.Serving:
		cause, at = wentOffline, m.now
	}
	if cause == disconnected {
		c.Running, c.absent = min(c.Running, n), 0
	}
	c.Serving = serving
	return cause, at
}
