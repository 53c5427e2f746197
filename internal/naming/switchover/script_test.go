package switchover_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

var update = flag.Bool("update", false, "rewrite the expected output in testdata")

// A scenario file is a series of blocks: commands, a line of dashes, their output, and an empty
// line. Each file drives one coordinator; "coordinator" replaces it with a new one. Run with
// -update to accept new output. The commands are:
//
//	members a=2.0.3 b#2=1.4.2:down c=?   the member list; #2 is a second process, ? no version
//	members d=java-1.4.8                 a Java node
//	ready a b [epoch=1] [services=0]     periodic reports that say ready
//	without a b                          from now on exactly these have from.1x=false
//	confirm a b [round=7]                responses to the last poll, or to another
//	unready a [epoch=1] [round=7] why    a report that says not ready
//	store 1 v2 on                        the stored state
//	failed, close, step, pass 5s, explain
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scenarios", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := runScenario(t, string(want))
			switch {
			case got == string(want):
			case *update:
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("%s: got\n%s", file, firstDifference(got, string(want)))
			}
		})
	}
}

func firstDifference(got, want string) string {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range g {
		if i >= len(w) || g[i] != w[i] {
			return fmt.Sprintf("line %d: %q\nwant    %q", i+1, g[i], append(w, make([]string, len(g))...)[i])
		}
	}
	return fmt.Sprintf("%d lines, want %d", len(g), len(w))
}

func runScenario(t *testing.T, text string) string {
	s := &scenario{t: t, c: switchover.New(switchover.DefaultRules(), 0)}
	var out []string
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		input, _, _ := strings.Cut(block, "\n----")
		s.out.Reset()
		ran := false
		for line := range strings.SplitSeq(input, "\n") {
			if line != "" && !strings.HasPrefix(line, "#") {
				s.line(line)
				ran = true
			}
		}
		if ran {
			input += "\n----\n" + strings.TrimRight(s.out.String(), "\n")
		}
		out = append(out, strings.TrimSpace(input))
	}
	return strings.Join(out, "\n\n") + "\n"
}

// scenario has one coordinator and its clock.
type scenario struct {
	t       *testing.T
	out     bytes.Buffer
	c       *switchover.Coordinator
	now     naming.Instant
	round   uint64
	without []string // IDs of the members with from.1x=false
}

// at returns the wall-clock time.
func (s *scenario) at() time.Time { return time.Unix(1_600_000_000, 0).UTC().Add(time.Duration(s.now)) }

func (s *scenario) line(line string) {
	f := strings.Fields(line)
	switch verb, rest := f[0], f[1:]; verb {
	case "coordinator":
		s.c = switchover.New(switchover.DefaultRules(), s.round)
	case "members":
		s.c.Members(s.now, s.members(rest))
	case "ready":
		s.report(rest, 0, true)
	case "without":
		s.without = rest
	case "confirm":
		s.report(rest, s.round, true)
	case "unready":
		s.report(rest, 0, false)
	case "store":
		epoch, mode := s.number(rest[0]), switchover.Mode(0)
		if err := mode.UnmarshalText([]byte(rest[1])); err != nil {
			s.t.Fatal(err)
		}
		s.c.Committed(s.now, switchover.State{Epoch: epoch, Mode: mode, DoubleWrite: rest[2] == "on", Cause: "as stored", DecidedAt: s.at()})
	case "failed":
		s.c.Failed(s.now)
	case "pass":
		d, err := time.ParseDuration(rest[0])
		if err != nil {
			s.t.Fatal(err)
		}
		s.now = s.now.Add(d)
	case "close":
		switch st, err := s.c.Close(s.now, s.at()); {
		case err != nil:
			kind := map[errdefs.Kind]string{errdefs.KindInvalid: "invalid:", errdefs.KindUnavailable: "unavailable:"}[errdefs.KindOf(err)]
			fmt.Fprintln(&s.out, kind, err)
		case st == nil:
			fmt.Fprintln(&s.out, "closed already")
		default:
			s.commit(st)
		}
	case "step":
		s.step()
	case "explain":
		b, err := json.MarshalIndent(s.c.Explain(s.now), "", "  ")
		if err != nil {
			s.t.Fatal(err)
		}
		fmt.Fprintln(&s.out, string(b))
	default:
		s.t.Fatalf("unknown line %q", line)
	}
}

func (s *scenario) number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// parseNode parses "b#2", the second process of b.
func parseNode(text string) (id, process string) {
	id, process, ok := strings.Cut(text, "#")
	if !ok {
		process = "1"
	}
	return id, process
}

func (s *scenario) members(words []string) (out []switchover.Member) {
	for _, w := range words {
		name, version, _ := strings.Cut(w, "=")
		version, status, down := strings.Cut(version, ":")
		id, process := parseNode(name)
		if version == "?" {
			version = ""
		}
		version, java := strings.CutPrefix(version, "java-")
		out = append(out, switchover.Member{
			ID: id, Address: id + ":8848", Process: process, Version: version, Status: status, Up: !down, Java: java,
		})
	}
	return out
}

func (s *scenario) report(words []string, round uint64, ready bool) {
	st, _ := s.c.State()
	epoch := st.Epoch
	var from, why []string
	services := 3
	for _, w := range words {
		key, value, ok := strings.Cut(w, "=")
		switch {
		case ok && key == "epoch":
			epoch = s.number(value)
		case ok && key == "round":
			round = s.number(value)
		case ok && key == "services":
			services = int(s.number(value))
		case !ready && len(from) > 0:
			why = append(why, w)
		default:
			from = append(from, w)
		}
	}
	for _, f := range from {
		r := switchover.Report{Applied: switchover.Initial(), Round: round, Ready: ready, Services: services}
		r.Node, r.Process = parseNode(f)
		r.Without1X = slices.Contains(s.without, r.Node)
		r.Applied.Epoch = epoch
		if epoch > 0 {
			r.Applied = st
			r.Applied.Epoch = epoch
		}
		if len(why) > 0 {
			r.Reasons = []string{strings.Join(why, " ")}
		}
		s.c.Report(s.now, r)
	}
}

// step prints the coordinator's actions and phase.
func (s *scenario) step() {
	a := s.c.Step(s.now, s.at())
	if a.Poll != 0 {
		s.round = a.Poll
		fmt.Fprintln(&s.out, "poll", a.Poll)
	}
	s.commit(a.Commit)
	if a.Remind {
		fmt.Fprintln(&s.out, "remind lagging members")
	}
	if a.Settled != nil {
		fmt.Fprintf(&s.out, "all applied epoch %d after %v\n", a.Settled.Epoch, a.Took)
	}
	fmt.Fprintln(&s.out, s.c.Phase())
	for _, w := range s.c.WaitsFor(s.now) {
		fmt.Fprintln(&s.out, " ", w)
	}
}

func (s *scenario) commit(st *switchover.State) {
	if st != nil {
		on := map[bool]string{true: "on", false: "off"}[st.DoubleWrite]
		fmt.Fprintf(&s.out, "commit %d %s %s: %s\n", st.Epoch, st.Mode, on, st.Cause)
	}
}
