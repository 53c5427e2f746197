package actorpb

import "google.golang.org/protobuf/proto"

// MessageNames returns the names of the messages that nodes send each other.
func MessageNames() []string {
	var out []string
	for _, m := range []proto.Message{
		&Changes{}, &Merged{}, &Digest{}, &Known{}, &Commands{}, &Replies{}, &Beats{}, &BeatsTaken{}, &Probe{}, &Relayed{},
		&ActorsQuery{}, &ActorsAnswer{}, &ActorQuery{}, &ActorAnswer{}, &StructureQuery{}, &StructureAnswer{},
		&SubscribersQuery{}, &SubscribersAnswer{}, &ClientsQuery{}, &ClientsAnswer{}, &ConfigListenersQuery{},
		&ConfigListenersAnswer{}, &DiagnosticsQuery{}, &DiagnosticsAnswer{}, &DatabaseChanged{}, &WebhookEvents{}, &WebhookEventsAnswer{},
		&ConfigsVisibleQuery{}, &ConfigsVisibleAnswer{}, &ListenRevocations{},
		&UpgradeReport{}, &UpgradeAsk{}, &UpgradeDecided{}, &UpgradeExplain{}, &UpgradeClose{}, &UpgradeAnswer{}, &UpgradeInstallation{}} {
		out = append(out, string(proto.MessageName(m)))
	}
	return out
}
