package merge

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

// fields returns an object whose fields x and y have one letter each, or nil for "-". A "?" is
// unknown.
func fields(text string) Fields {
	if text == "-" {
		return nil
	}
	f := Fields{"x": text[:1], "y": text[1:]}
	maps.DeleteFunc(f, func(_, value string) bool { return value == "?" })
	return f
}

func describe(p Plan) string {
	text := []string{"none", "hold", "update", "create local", "create remote", "delete local", "delete remote"}[p.Action]
	if p.Action == Update {
		text = fmt.Sprintf("pull %s push %s", strings.Join(p.Pull, ""), strings.Join(p.Push, ""))
	}
	if p.Conflict {
		text += " conflict " + strings.Join(p.Lost, "")
	}
	return strings.Join(strings.Fields(text), " ")
}

func TestMerge(t *testing.T) {
	for _, tt := range []struct {
		base, local, remote string
		absence             Absence
		early, touched      bool
		sent, want          string
	}{
		{base: "-", local: "-", remote: "aa", absence: Deleted, want: "create local"},
		{base: "-", local: "aa", remote: "-", absence: Deleted, want: "create remote"},
		{base: "-", local: "aa", remote: "aa", want: "none"},
		{base: "-", local: "aa", remote: "ab", want: "pull y push conflict y"},
		{base: "a?", local: "ba", remote: "ab", want: "pull y push x conflict y"},
		{base: "aa", local: "bb", remote: "bb", want: "none"},
		{base: "aa", local: "ba", remote: "ab", want: "pull y push x"},
		{base: "aa", local: "bb", remote: "ca", want: "pull x push y conflict x"},
		{base: "aa", local: "ab", remote: "a?", want: "none"},
		{base: "aa", local: "-", remote: "-", want: "none"},

		{base: "aa", local: "aa", remote: "-", absence: Deleted, want: "delete local"},
		{base: "aa", local: "-", remote: "aa", absence: Deleted, want: "delete remote"},
		{base: "aa", local: "aa", remote: "-", absence: Lost, want: "create remote"},
		{base: "aa", local: "-", remote: "aa", absence: Lost, want: "create local"},
		{base: "aa", local: "ab", remote: "-", absence: Unexplained, want: "hold"},
		{base: "aa", local: "ab", remote: "-", absence: Deleted, want: "delete local conflict y"},
		{base: "aa", local: "-", remote: "ab", absence: Deleted, want: "create local conflict"},
		{base: "aa", local: "-", remote: "aa", absence: Deleted, touched: true, want: "create local conflict"},

		{base: "??", local: "aa", remote: "-", absence: Deleted, early: true, want: "hold"},
		{base: "aa", local: "-", remote: "aa", absence: Deleted, early: true, want: "hold"},
		{base: "aa", local: "ab", remote: "-", absence: Deleted, early: true, want: "create remote"},
		{base: "??", local: "aa", remote: "-", absence: Lost, early: true, want: "create remote"},

		// The response to a write was lost, and the object has changed locally again.
		{base: "aa", local: "ca", remote: "ba", sent: "b?", want: "pull push x"},
		{base: "aa", local: "ca", remote: "aa", sent: "b?", want: "pull push x"},
		{base: "-", local: "-", remote: "bb", sent: "bb", absence: Deleted, want: "delete remote"},
		{base: "-", local: "-", remote: "bc", sent: "bb", absence: Deleted, want: "create local"},
	} {
		base := Base{Fields: fields(tt.base), Early: tt.early}
		if tt.sent != "" {
			base.Sent = fields(tt.sent)
		}
		if got := describe(Merge(base, State{fields(tt.local), fields(tt.remote), tt.absence, tt.touched})); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestTooManyMissing(t *testing.T) {
	if TooManyMissing(20, 200) || !TooManyMissing(21, 200) || TooManyMissing(10, 10) {
		t.Error("the limit is not a tenth, and at least ten")
	}
}

// One merge makes the sides equal. Every change on the remote survives it, and so does every local
// one that is not reported as a conflict.
func TestNothingIsLostSilently(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var base Base
	var local, remote Fields
	for step := range 20_000 {
		before := local
		change := func(f Fields) Fields {
			switch n := random.IntN(6); {
			case n == 0:
				return nil
			case n > 3:
				return f
			case f == nil:
				return Fields{"x": fmt.Sprint(random.Uint64()), "y": ""}
			default:
				name := []string{"x", "y"}[n%2]
				return f.With(Fields{name: fmt.Sprint(random.Uint64())}, []string{name})
			}
		}
		s := State{Local: change(local), Remote: change(remote), Absence: Deleted}
		p := Merge(base, s)
		local, remote = s.Local, s.Remote
		switch p.Action {
		case DeleteLocal, DeleteRemote:
			local, remote = nil, nil
		case Update, CreateLocal, CreateRemote:
			local, remote = s.Local.With(s.Remote, p.Pull), s.Remote.With(s.Local, p.Push)
		}
		survives := func(changed Fields) bool {
			for name, value := range changed {
				if old, existed := before[name]; (!existed || old != value) && local[name] != value {
					return false
				}
			}
			return changed != nil || before == nil || local == nil
		}
		next := Merge(p.Base, State{Local: local, Remote: remote})
		if !maps.Equal(local, remote) || next.Action != None || !survives(s.Remote) || survives(s.Local) == p.Conflict {
			t.Fatalf("step %d: %v became %+v; %s gives %v and %v", step, before, s, describe(p), local, remote)
		}
		base = next.Base
	}
}
