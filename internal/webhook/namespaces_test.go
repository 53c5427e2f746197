package webhook

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nactor/internal/events"
)

func TestNamespaceFilter(t *testing.T) {
	var all []event
	for _, id := range []string{"public", "7b1f", "dev", "9c2e", "used"} {
		all = append(all, event{Resource: events.Config(id, "G", "a")})
	}
	for _, tt := range []struct{ entry, want, unknown string }{
		{"prod", "7b1f", ""},
		{"7b1f", "7b1f", ""},
		{"Team A", "dev", ""},
		{"dev", "dev", ""}, // an ID beats another's name
		{"public used", "public used", ""},
		{"prod Prod staging", "7b1f", `"Prod" or "staging"`},
		{"Team B", "", `"Team B"`},
	} {
		target := Target{Name: "webhook.1", Namespaces: []string{tt.entry}}
		var got, warnings []string
		for _, e := range target.selected(all, created) {
			got = append(got, e.Namespace)
		}
		if tt.unknown != "" {
			warnings = []string{"nactor.webhook.namespaces.1: no namespace has the ID or name " + tt.unknown}
		}
		synctest.Test(t, func(t *testing.T) {
			if n := newRig(t, target).nodes[0]; strings.Join(got, " ") != tt.want || !slices.Equal(n.Warnings(), warnings) {
				t.Errorf("%+v: got %q and %q", tt, got, n.Warnings())
			}
		})
	}
}

func TestStartingNodeLeavesNamesToTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON, Namespaces: []string{"prod"}})
		r.set(r.starting, "0", true)
		r.nodes[2].Observe(recorded(events.ConfigPublished, events.Config("7b1f", "G", "a"), ""))
		r.expect(settle, "1: config.published a")
	})
}

func TestProposalAndPauseHaveNamesAndLinks(t *testing.T) {
	for format, parts := range map[Format][]string{
		JSON: {
			`"node":"0"`, `"kind":"rollout.proposed"`, `"kind":"rollout.paused"`, `"namespace":"7b1f"`, `"namespaceName":"prod"`,
			`"rollout":"r1"`, `"url":"http://console/#/config?group=G\u0026name=a+b\u0026ns=7b1f"`,
		},
		WeCom: {
			"Nactor: rollout paused", "Nactor: change proposed", "Sent by 0",
			`a b, group G, namespace prod, rollout r1: 10.0.0.7 failed\nhttp://console/#/config?group=G\u0026name=a+b\u0026ns=7b1f\n`,
		},
		Slack: {`"\u003chttp://console/#/config?group=G\u0026amp;name=a+b\u0026amp;ns=7b1f|Open in the console\u003e"`},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, Target{Format: format, Namespaces: []string{"prod"}})
			for _, kind := range []events.Kind{events.RolloutProposed, events.RolloutPaused} {
				e := recorded(kind, events.Config("7b1f", "G", "a b"), "")
				e.Cause, e.User, e.Reason, e.Params = events.Rollout, "(nobody)", "10.0.0.7 failed", map[string]string{"id": "r1"}
				r.nodes[2].Observe(e)
			}
			got := r.after(settle)
			for _, part := range parts {
				if len(got) != 1 || !strings.Contains(got[0], part) {
					t.Errorf("%s: want one message with %s, got %s", format, part, got)
				}
			}
		})
	}
}
