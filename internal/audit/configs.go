package audit

import (
	"cmp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// PublishConfig describes the publication of a config or a gray release.
func PublishConfig(p *configs.Publish) Action {
	return config("config.publish", p.Name).WithList("betaIps", p.IPs).With("contentMd5", configs.MD5(p.Content))
}

// RemoveConfig describes the deletion of a config or a gray release.
func RemoveConfig(n configs.Name) Action { return config("config.remove", n) }

func config(op Op, n configs.Name) Action {
	target := auth.Resource{Namespace: cmp.Or(n.Namespace, naming.DefaultNamespace), Group: n.Group, Name: n.DataID, Kind: auth.Config}
	return Action{Op: op, Target: target}.With("tenant", n.Namespace).With("group", n.Group).With("dataId", n.DataID).
		WithFlag("beta", n.Variant == configs.Beta).WithOptional("tag", n.Variant.Tag())
}
