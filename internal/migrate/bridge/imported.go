package bridge

import (
	"context"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// Imported lists the objects without a history that an import has copied. If one is missing on one
// side when a bridge first starts, it has been deleted there, and must not be copied back.
type Imported struct {
	From       string            `json:"from"`
	Namespaces []string          `json:"namespaces,omitempty"`
	Services   []*backup.Service `json:"services,omitempty"`
	Grays      []configs.Name    `json:"grays,omitempty"`
}

// Add adds an object if it is of such a kind.
func (i *Imported) Add(o *backup.Object) {
	switch {
	case o.Namespace != nil:
		i.Namespaces = append(i.Namespaces, o.Namespace.ID)
	case o.Config != nil && o.Config.Name().Variant != configs.Main:
		i.Grays = append(i.Grays, o.Config.Name())
	case o.Service != nil && len(o.Service.Instances) > 0:
		s := &backup.Service{Namespace: o.Service.Namespace, Group: o.Service.Group, Name: o.Service.Name}
		for _, in := range o.Service.Instances {
			s.Instances = append(s.Instances, backup.Instance{IP: in.IP, Port: in.Port})
		}
		i.Services = append(i.Services, s)
	}
}

// recordImport leaves a baseline for a later bridge to the same remote. A running bridge sees the
// objects on both sides by itself.
func (b *Bridge) recordImport(ctx context.Context, imported *Imported) error {
	if current, err := b.Settings(); err != nil || current.On() {
		return err
	}
	baseline, err := loadBaseline(b.cfg.Documents, Settings{ID: "import", To: imported.From})
	if err != nil {
		return err
	}
	for _, id := range imported.Namespaces {
		baseline.setEarly(allNamespaces, id)
	}
	for _, name := range imported.Grays {
		baseline.setEarly(configSubject(name.Key), string(name.Variant))
	}
	for _, s := range imported.Services {
		if s == nil {
			continue
		}
		for _, in := range s.Instances {
			baseline.setEarly(serviceSubject(s.Key()), instancePart(in.Instance()))
		}
	}
	return baseline.save(ctx)
}
