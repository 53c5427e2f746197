package webhook

import (
	"net/url"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// linkTo returns the console's page about a service or config, or, for the zero resource, the page that
// lists the events of a kind. It is empty if the console's URL is.
func linkTo(console string, kind Kind, r events.Resource) string {
	if console == "" {
		return ""
	}
	query := url.Values{"group": {r.Group}, "name": {r.Service + r.DataID}}
	if r.Namespace != naming.DefaultNamespace {
		query.Set("ns", r.Namespace)
	}
	switch {
	case r.Service != "":
		return console + "#/service?" + query.Encode()
	case r.DataID != "": // with its rollouts and proposals
		return console + "#/config?" + query.Encode()
	case kind == UpgradeSwitched, kind == UpgradeDowngraded:
		return console + "#/upgrade"
	case kind == ConfigPublished, kind == RolloutRolledBack, kind == NodeLost:
		return console + "#/timeline?kind=" + string(kind)
	}
	return console + "#/" // the overview
}
