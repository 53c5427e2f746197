// Package sentence describes events in English.
package sentence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

var verbs = map[events.Kind]string{
	events.InstanceRegistered: "was registered",
	events.InstanceChanged:    "was changed",
	events.InstanceOffline:    "was taken offline",
	events.InstanceOnline:     "was brought online",
	events.InstanceUnhealthy:  "turned unhealthy",
	events.InstanceHealthy:    "recovered",
	events.InstanceRemoved:    "was removed",
	events.InstanceHidden:     "was hidden",
	events.InstanceShown:      "is listed again",
	events.OverrideInferred:   "keeps what Nacos listed, as an inferred override",
	events.ConfigPublished:    "was published",
	events.ConfigRemoved:      "was deleted",
	events.RolloutProposed:    "was proposed",
	events.RolloutStarted:     "was started",
	events.RolloutStep:        "advanced",
	events.RolloutPaused:      "was paused",
	events.RolloutResumed:     "was resumed",
	events.RolloutFinished:    "finished",
	events.RolloutRolledBack:  "was rolled back",
	events.RolloutAborted:     "was aborted",
	events.RolloutStopped:     "was stopped",
	events.RolloutRejected:    "was rejected",
	events.NodeStarted:        "started",
	events.NodeStopped:        "stopped",
	events.NodeReady:          "is ready",
	events.NodeUnready:        "turned unready",
	events.NodeJoined:         "joined the cluster",
	events.NodeLeft:           "left the cluster",
	events.NodeLost:           "was lost",
	events.NodeOverloaded:     "is overloaded",
	events.NodeOverloadEnded:  "is no longer overloaded",
	events.DatabaseRestoring:  "serves its local copy: the database is being restored",
	events.DatabaseSettled:    "follows the database again",
	events.DoubleWriteClosed:  "double write was turned off",
}

var causes = map[events.Cause]string{
	events.Heartbeat:        "a heartbeat arrived",
	events.HeartbeatsMissed: "it missed its heartbeats",
	events.ConnectionClosed: "its connection closed",
	events.LostNode:         "the node that held its connection was lost",
	events.HealthCheck:      "health check",
	events.Bridge:           "copied by the bridge",
	events.Java:             "copied from the Java nodes",
	events.Database:         "found in the database",
	events.Rollout:          "part of a rollout",
	events.RateLimit:        "there were too many",
	events.QueueFull:        "the node fell behind",
	events.Disk:             "the disk was full or failed",
}

// Of describes an event. Kinds and causes of later releases appear by their names. The text has
// names as clients chose them, so escape it.
func Of(e events.Event) string {
	e.Details = cmp.Or(e.Details, &events.Details{})
	text := happening(e)
	if name := resourceName(e.Resource); name != "" {
		text = name + ": " + text
	}
	if e.Drained {
		text += "; a drain keeps it offline until nactor instance undrain " + e.IP + " (if nobody undrains this address, drain with --keep 1m)"
	}
	switch e.Availability {
	case events.Lost:
		text += "; no instance is available now"
	case events.Gained:
		text += "; the service is available"
	}
	if e.Omitted > 0 {
		text += fmt.Sprintf(" (after %d more that were not kept)", e.Omitted)
	}
	return text
}

func happening(e events.Event) string {
	verb := cmp.Or(verbs[e.Kind], string(e.Kind))
	switch family := e.Kind.Family(); {
	case e.Kind == events.InstanceHidden, e.Kind == events.InstanceShown:
		return fmt.Sprint("instance ", ipaddr.JoinHostPort(e.IP, e.Port), " in cluster ", e.Cluster, " ", verb, why(e))
	case family == "instance":
		return fmt.Sprint("instance ", ipaddr.JoinHostPort(e.IP, e.Port), " ", verb, instanceChanges(e), caller(e), why(e))
	case family == "config":
		return configChange(e, verb) + caller(e) + why(e)
	case family == "delivery":
		return delivery(e)
	case e.Kind == events.NodeOverloaded, e.Kind == events.NodeOverloadEnded:
		return overload(e, verb)
	case e.Kind == events.ConfigsVanished:
		return fmt.Sprintf("node %s still serves %d configs or users that have vanished from the database", e.Member, e.Count)
	case family == "node":
		return fmt.Sprint("node ", e.Member, " ", verb, optional(" (Nactor %s)", e.Version), why(e))
	case family == "rollout":
		return rollout(e, verb)
	case family == "admin":
		return cmp.Or(e.Op, e.Request) + params(e) + caller(e)
	case e.Kind == events.RequestFailed:
		return fmt.Sprintf("request%s failed with status %d: %s", caller(e), e.Status, e.Request)
	case e.Kind == events.RequestDenied:
		return fmt.Sprintf("request%s was denied (%s): %s", caller(e), e.Reason, e.Request)
	case e.Kind == events.WebhookDropped:
		return fmt.Sprintf("%s gave up on %d%s events%s", e.Params["target"], e.Count, optional(" %s", string(e.Of)), why(e))
	case e.Kind == events.UpgradeSwitched:
		return "the cluster switched to the data model " + e.DataModel + why(e)
	case e.Kind == events.LossAccepted:
		return fmt.Sprintf("the switch to 2.0 may hide %d instances: accepted%s%s", e.Count, caller(e), optional(", %s", e.Reason))
	case e.Kind == events.BulkChange:
		return bulkChange(e)
	case e.Kind == events.Omitted:
		return fmt.Sprintf("node %s did not keep %d more%s events%s", e.Node, e.Count, optional(" %s", string(e.Of)), why(e))
	}
	return verb + caller(e) + why(e)
}

// optional formats a value, unless it is empty.
func optional(format, value string) string {
	if value == "" {
		return ""
	}
	return fmt.Sprintf(format, value)
}

func resourceName(r events.Resource) string {
	name := cmp.Or(optional("service %s", r.Service), optional("config %s", r.DataID))
	var where []string
	if r.Namespace != naming.DefaultNamespace {
		where = append(where, "namespace "+r.Namespace)
	}
	if r.Group != naming.DefaultGroup {
		where = append(where, "group "+r.Group)
	}
	if name == "" {
		return ""
	}
	return name + optional(" (%s)", strings.Join(where, ", "))
}

func caller(e events.Event) string {
	if e.Cause == events.ConnectionClosed || e.Cause == events.Heartbeat {
		return ""
	}
	text := optional(" by %s", e.Username())
	if e.Source.IsValid() {
		text += " from " + e.Source.String()
	}
	return text
}

func why(e events.Event) string {
	var text string
	switch {
	case e.Cause == events.HealthCheck && e.Reason != "":
		return ": its health check failed (" + e.Reason + ")"
	case e.Cause != events.Request && e.Cause != events.Rollback:
		text = optional(": %s", cmp.Or(causes[e.Cause], string(e.Cause)))
	}
	if !e.LastHeartbeat.IsZero() {
		text += ", the last was at " + e.LastHeartbeat.Local().Format(time.TimeOnly)
	}
	return text + optional(": %s", e.Reason)
}

func instanceChanges(e events.Event) string {
	list := slices.Clone(e.Changed)
	if i := slices.Index(list, "weight"); i >= 0 && e.Weight != nil && e.PreviousWeight != nil {
		list[i] = fmt.Sprintf("weight %g to %g", *e.PreviousWeight, *e.Weight)
	}
	return optional(" (%s)", strings.Join(list, ", "))
}

func configChange(e events.Event, verb string) string {
	if e.Cause == events.Rollback {
		verb = "was rolled back"
	}
	subject := cmp.Or(optional("gray release %s", e.Gray), "content")
	if e.MD5 != "" && e.MD5 == e.PreviousMD5 {
		return fmt.Sprintf("%s %.8s %s with other attributes", subject, e.MD5, verb)
	}
	if e.MD5 == "" {
		return fmt.Sprintf("%s %.8s %s", subject, e.PreviousMD5, verb)
	}
	return fmt.Sprintf("%s %s (MD5 %s%.8s)", subject, verb, optional("%.8s to ", e.PreviousMD5), e.MD5)
}

func rollout(e events.Event, verb string) string {
	if e.Params["withdrawn"] != "" {
		verb = "was withdrawn"
	}
	text := "rollout " + optional("%s ", e.Params["id"]) + verb
	if e.Params["code"] != "operator" { // such a reason names the user
		text += caller(e)
	}
	if step := e.Params["step"]; step != "" && step != "0" {
		text += fmt.Sprintf(" (step %s of %s)", step, e.Params["steps"])
	}
	return text + optional(": %s", e.Reason)
}

func bulkChange(e events.Event) string {
	text := fmt.Sprintf("%s%s%s: %d configs", e.Cause, optional(" into namespace %s", e.Namespace), caller(e), e.Count)
	if e.Others > 0 {
		text += fmt.Sprintf(" and %d other changes", e.Others)
	}
	return text + " since " + e.Since.Local().Format(time.TimeOnly)
}

func overload(e events.Event, verb string) string {
	text := fmt.Sprintf("node %s %s (%s)", e.Member, verb, e.Cause)
	if e.Kind == events.NodeOverloadEnded {
		text += fmt.Sprintf("; rejections: %d", e.Count)
	}
	return text + optional("; heaviest clients: %s", events.JoinShares(e.Heaviest))
}

func delivery(e events.Event) string {
	clients := "subscribers"
	if e.Kind == events.ConfigDelivery {
		clients = "listeners"
	}
	text := fmt.Sprintf("the change reached %d of %d %s", e.Delivered, e.Subscribers, clients)
	if e.Slowest != "" {
		text += fmt.Sprintf(", the slowest was %s after %d ms", e.Slowest, e.SlowestMs)
	}
	text += optional("; not %s", strings.Join(e.Undelivered, ", "))
	if more := e.Subscribers - e.Delivered - len(e.Undelivered); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// params lists the parameters of a change, without those that name its resource.
func params(e events.Event) (text string) {
	names := []string{"namespaceId", "tenant", "group", "groupName", "serviceName", "dataId"}
	for _, name := range slices.Sorted(maps.Keys(e.Params)) {
		if e.Resource == (events.Resource{}) || !slices.Contains(names, name) {
			text += " " + name + "=" + e.Params[name]
		}
	}
	return text
}
