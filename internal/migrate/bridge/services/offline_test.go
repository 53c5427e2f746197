package services

import (
	"strings"
	"testing"

	"nactor/internal/naming"
)

// lines returns the registrations of one address, a letter each: "+" is online, "-" offline and "w"
// has another weight. A prefix applies to all: "m" for mirrored, "o" for an operator's override,
// "i" for one that inherits the online state, "c" for a copied drain.
func lines(spec string) (out []*naming.Instance) {
	for _, c := range strings.TrimLeft(spec, "moic") {
		in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: c != '-', Ephemeral: true}
		if c == 'w' {
			in.Weight = 0
		}
		if strings.Contains(spec, "m") {
			in.Client = naming.MirrorClient("here")
		}
		out = append(out, in)
	}
	return out
}

func viewOfLines(spec string) *naming.View {
	v := &naming.View{Instances: lines(spec)}
	if strings.ContainsAny(spec, "oi") {
		in := v.Instances[0]
		v.Overrides = map[naming.Addr]*naming.Override{in.Addr(): {Enabled: in.Enabled, InheritsEnabled: strings.Contains(spec, "i")}}
	}
	if strings.Contains(spec, "c") {
		v.Overrides = map[naming.Addr]*naming.Override{v.Instances[0].Addr(): {Guesses: anyRegistration}}
	}
	return v
}

func TestOffline(t *testing.T) {
	const same = Fix(-1)
	for _, c := range []struct {
		name    string
		history string // of "local/remote"; "!" writes the fix, and "H" starts a hand-over
		want    Fix
	}{
		{"a copy is taken offline", "+/+ +/-", Pull},
		{"and back online", "+/+ +/- o-/- o-/+", Pull},
		{"and offline again", "o-/- o-/+ o+/+ o+/-", Pull},
		{"or back online locally", "o-/- o+/-", Push},
		{"or undrained", "o-/- +/-", Push},
		{"or undrained while it warms up", "o-/- -/- +/-", Push},
		{"an application with an operator's weight goes offline", "i+/+ i-/+", NoFix},
		{"a mirrored instance is taken offline", "m+/+ mo-/+", Push},
		{"and back online after it was briefly not mirrored", "mo-/- /- mo+/-", Push},
		{"offline remotely wins without a past", "o+/-", Pull},
		{"offline locally wins without a past", "o-/+", Push},
		{"an offline application migrates", "m-/- +/-", Pull},
		{"and was brought online before the remote could follow", "m-/- o+/-", Push},
		{"an offline application moves back", "o-/- mo-/+", Push},
		{"and is still registered locally", "o-/- o-/-+", Push},
		{"in a hand-over, it was brought online there", "H o-/- mo-/+", Pull},
		{"unless its override has yet to be copied", "H o-/- o-/-+", Push},
		{"a new process registers as offline beside the old one", "m+/+ -/+-", NoFix},
		{"the old process goes offline beside the new one", "+/+ +/-+", same},
		{"the copy of a registration that went online is late", "-/- +/-", NoFix},
		{"a mirrored instance is late", "m+/+ m+/-", NoFix},
		{"an override hides that its original is offline", "mo+/+ mo+/-", Pull},
		{"offline again right after a pull", "o-/- o-/+ ! o+/-", Pull},
		{"online again right after a pull", "+/+ +/- ! o-/+", Pull},
		{"offline again right after a push", "mo-/- mo+/- ! mo-/+", Push},
		{"offline remotely right after a push", "mo-/- mo+/- ! mo+/-", Pull},
		{"a push of offline has no effect", "m+/+ mo-/+ !", Push},
		{"a copied drain is not pushed back", "mc-/+", NoFix},
		{"unless its application has moved", "c-/+", Push},
		{"a weight is changed", "+/+ +/w", NoFix},
		{"the old process has another weight", "+/w+", same},
	} {
		var o Offline
		var now naming.Instant
		var view *naming.View
		var remote []*naming.Instance
		for state := range strings.FieldsSeq(c.history) {
			if state == "H" {
				o.HandOver = true
				continue
			}
			if state == "!" {
				now = now.Add(SettleTime)
				mismatches, _ := o.Compare(now, view, remote)
				o.Resolved(mismatches[0])
				continue
			}
			l, r, _ := strings.Cut(state, "/")
			now, view, remote = now.Add(SettleTime), viewOfLines(l), lines(r)
			if early, _ := o.Compare(now, view, remote); len(early) > 0 {
				t.Errorf("%s: %s does not wait for lagging lists", c.name, state)
			}
		}
		got := same
		if mismatches, _ := o.Compare(now.Add(SettleTime), view, remote); len(mismatches) > 0 {
			got = mismatches[0].Fix
		}
		if got != c.want {
			t.Errorf("%s: got fix %d, want %d", c.name, got, c.want)
		}
	}
}

func TestMirrorable(t *testing.T) {
	remote := lines("-")
	for _, c := range []struct {
		name, before, local string
		override            *naming.Override
		mirrored, updates   int
	}{
		{"no override", "m+/+", "", nil, 1, 0},
		{"an offline override", "mo-/+", "", &naming.Override{}, 1, 0},
		{"an override of the weight", "mi+/+", "", &naming.Override{Enabled: true, InheritsEnabled: true}, 1, 0},
		{"an old override", "mo+/+", "", &naming.Override{Weight: 3, Enabled: true}, 0, 1},
		{"an old override of an instance that is still mirrored", "mo+/+", "mo+", &naming.Override{Enabled: true}, 0, 0},
		{"brought online locally", "m-/-", "mo+", &naming.Override{Enabled: true}, 1, 0},
		{"brought online while it was not mirrored", "mo-/-", "", &naming.Override{Enabled: true}, 1, 0},
	} {
		var o Offline
		l, r, _ := strings.Cut(c.before, "/")
		o.Compare(0, viewOfLines(l), lines(r))
		view := &naming.View{Instances: lines(c.local), Overrides: map[naming.Addr]*naming.Override{remote[0].Addr(): c.override}}
		o.Compare(1, view, remote)
		mirrored, updates := o.Mirrorable(view, remote)
		if len(mirrored) != c.mirrored || len(updates) != c.updates {
			t.Errorf("%s: %d mirrored, %d updates; want %d, %d", c.name, len(mirrored), len(updates), c.mirrored, c.updates)
		}
		for _, u := range updates {
			if u.Override.Enabled || u.Override.Weight != c.override.Weight {
				t.Errorf("%s: the override becomes %+v", c.name, u.Override)
			}
		}
	}
}
