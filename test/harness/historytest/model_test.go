package historytest

import "testing"

func do(verb Verb, n int) op {
	return op{Request: Request{Verb: verb, Value: Value{N: n}}, outcome: Acknowledged}
}

func cas(from, to int) op {
	o := do(CAS, to)
	o.From = Value{N: from}
	return o
}

func (o op) offline() op                    { o.Value.Offline = true; return o }
func (o op) via(node int) op                { o.node = node; return o }
func (o op) withOutcome(outcome Outcome) op { o.outcome = outcome; return o }

// overlapping makes the operation last until the next n operations have returned.
func (o op) overlapping(n int) op { o.ret.order = int64(4*n + 1); return o }

func TestAnomalies(t *testing.T) {
	put1, put2, del := do(Put, 1), do(Put, 2), do(Delete, 0)
	final := func(n int) op { return do(finalRead, n) }
	for name, c := range map[string]struct {
		want Anomaly
		ops  []op
	}{
		"stale read from another node": {"", []op{put1, put2, do(read, 0).via(1), do(read, 1).via(1), final(2)}},
		"concurrent writes":            {"", []op{put1.overlapping(1), put2, final(1)}},
		"unknown write comes late":     {"", []op{put1.withOutcome(Unknown), put2, final(1)}},
		"unknown write never comes":    {"", []op{put1, put2.withOutcome(Unknown), final(1)}},
		"cas creates":                  {"", []op{cas(1, 2), cas(1, 3).withOutcome(Rejected), final(2)}},
		"override outlives instance":   {"", []op{put1, do(Override, 3).offline(), del, do(read, 0), put2, final(3).offline()}},
		"override has expired":         {"", []op{do(Override, 3), put1.withOutcome(Unknown), final(1)}},
		"patches keep the other field": {"", []op{put1, do(PatchEnabled, 9).offline(), do(read, 1).offline(), do(PatchWeight, 2), final(2).offline()}},
		"rename a missing key":         {"", []op{do(Rename, 1), do(Create, 2), do(Create, 3).withOutcome(Rejected), do(Rename, 4), final(4)}},

		"lost rollback":              {LostWrite, []op{put1, put2, put1, final(2)}},
		"lost delete":                {LostWrite, []op{put1, del, final(1)}},
		"two winners of cas":         {LostWrite, []op{put1, cas(1, 2).overlapping(1), cas(1, 3), final(3)}},
		"rejected write took effect": {LostWrite, []op{put1, cas(3, 2).withOutcome(Rejected), final(2)}},
		"unsent write took effect":   {LostWrite, []op{put1.withOutcome(NotSent), final(1)}},
		"patch re-enables":           {LostWrite, []op{put1, do(Override, 2).offline(), do(PatchWeight, 3), final(3)}},
		"registration re-enables":    {LostWrite, []op{put1, do(Override, 2).offline(), del, do(Put, 3), final(3)}},
		"patch a missing key":        {LostWrite, []op{put1, del, do(PatchWeight, 2), final(0)}},
		"created twice":              {LostWrite, []op{do(Create, 1), do(Create, 2), final(2)}},

		"stale md5":            {WrongRejection, []op{put1, put2, cas(2, 3).withOutcome(Rejected), final(2)}},
		"stale does not exist": {WrongRejection, []op{put1, do(PatchWeight, 2).withOutcome(Rejected), final(1)}},
		"stale exists already": {WrongRejection, []op{do(Create, 1), del, do(Create, 2).withOutcome(Rejected), final(0)}},

		"own write is not visible":  {WrongRead, []op{put1, put2.via(1), do(read, 1).via(1), final(2)}},
		"node goes back in time":    {WrongRead, []op{put1, put2, do(read, 2).via(1), do(read, 1).via(1), final(2)}},
		"value that nobody wrote":   {WrongRead, []op{put1, do(read, 2).via(1), final(1)}},
		"value from the future":     {WrongRead, []op{do(read, 1).via(1), put1, final(1)}},
		"write takes effect twice":  {WrongRead, []op{put1.overlapping(3), do(read, 1).via(1), del.via(1), do(read, 1).via(1), final(1)}},
		"unknown write comes twice": {WrongRead, []op{put1.withOutcome(Unknown), do(read, 1), del, final(1)}},
	} {
		for i := range c.ops {
			c.ops[i].call.order = int64(4*i + 1)
			c.ops[i].ret.order += int64(4*i + 2)
		}
		if got := anomaly(c.ops); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
