package http

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"nactor/internal/auth"
)

func changeRows() []row {
	return []row{
		{get, "/v1/console/changes", op(coreArea, admin, (*request).listChanges)},
	}
}

// listChanges lists the recent changes on all nodes, newest first.
func (r *request) listChanges() error {
	text := strings.ToLower(r.stringOr("search", ""))
	no, size := r.page(1, 50)
	if r.err != nil {
		return r.err
	}
	type (
		target struct {
			Kind      string `json:"kind"`
			Namespace string `json:"namespaceId"`
			Group     string `json:"group"`
			Name      string `json:"name"`
		}
		change struct {
			Time    int64   `json:"time"`
			Node    string  `json:"node"`
			User    string  `json:"username"`
			Address string  `json:"address"`
			What    string  `json:"request"`
			Target  *target `json:"target,omitempty"`
			Status  int     `json:"status"`
		}
	)
	byNode, missing := r.s.cfg.Changes(context.Background())
	var list []change
	for node, changes := range byNode {
		for _, x := range slices.Backward(changes) {
			c := change{x.Time.UnixMilli(), node, x.User, x.From.String(), x.What, nil, x.Status}
			if t := x.Target; t.Name != "" {
				c.Target = &target{[...]string{auth.Service: "service", auth.Config: "config"}[t.Kind], t.Namespace, t.Group, t.Name}
			}
			if strings.Contains(strings.ToLower(c.User+" "+c.Address+" "+c.What), text) {
				list = append(list, c)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Node, b.Node)) })
	return r.result(struct {
		Count   int      `json:"count"`
		Changes []change `json:"changes"`
		Missing []string `json:"missingNodes"`
	}{len(list), append([]change{}, pageOf(list, no, size)...), append([]string{}, missing...)})
}
