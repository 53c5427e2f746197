package node

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/internal/events"
	"nactor/persistence/database"
)

// reloadDatabase makes all nodes follow the database as it is, and waits for this one.
func (n *Node) reloadDatabase(ctx context.Context) error {
	if err := n.data.reloadAll(ctx); err != nil {
		return err
	}
	err := n.configs.Sync(ctx)
	if ctx.Err() != nil { // the reload continues, as in Nacos
		return nil
	}
	return err
}

func (n *Node) databaseID() string {
	if n.database == nil {
		return ""
	}
	return n.database.ID()
}

func (n *Node) databaseStatusChanged(s database.Status) {
	e := events.Event{Kind: events.DatabaseSettled, Details: &events.Details{Member: n.directory.Addr}}
	switch {
	case s.Restoring:
		e.Kind = events.DatabaseRestoring
	case s.Vanished > 0:
		e.Kind, e.Count = events.ConfigsVanished, s.Vanished
	}
	n.events.Record(e)
}

func (n *Node) databaseMetrics(r registry) {
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name:        "nacos_exception_total",
		Help:        "Errors by source (same name as in Nacos).",
		ConstLabels: prometheus.Labels{"name": "db"},
	}, func() float64 { return float64(n.database.Failures()) }))
	r.flag("nactor_database_up",
		"1 if the external database is reachable, else 0: configs, users and namespaces are then read-only.",
		func() bool { return n.database.Health() == nil || n.database.Status().Restoring })
	r.flag("nactor_database_restoring",
		"1 while the external database is incomplete or changing wholesale, and this node serves its local copy.",
		func() bool { return n.database.Status().Restoring })
	r.gauge("nactor_database_vanished_rows",
		"Configs and users that this node still serves, although they have vanished from the external database.",
		func() float64 { return float64(n.database.Status().Vanished) })
}
