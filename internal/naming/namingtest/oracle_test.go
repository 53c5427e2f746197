package namingtest

import (
	"context"
	"testing"

	"nactor/internal/naming"
)

func TestConformance(t *testing.T) {
	for _, m := range []Model{V1, V2} {
		t.Run(m.String(), func(t *testing.T) {
			Run(t, m, func(*testing.T) Rig {
				o := NewOracle(m)
				return Rig{Registry: o, Reader: o, Advance: o.Advance}
			})
		})
	}
}

// The suite must also pass when all cases share one rig.
func TestConformanceOnOneRig(t *testing.T) {
	o := NewOracle(V2)
	Run(t, V2, func(*testing.T) Rig { return Rig{Registry: o, Reader: o, Advance: o.Advance} })
}

func TestOracleSettings(t *testing.T) {
	o, ctx := NewOracle(V2), context.Background()
	s := o.Settings()
	if err := s.SetSwitch(ctx, "pushEnabled", "false", false); err != nil || s.Switches().PushEnabled {
		t.Errorf("pushEnabled: %v, %v", s.Switches().PushEnabled, err)
	}
	if ok, err := s.CreateNamespace(ctx, naming.Namespace{ID: "dev", Name: "dev"}); !ok || err != nil {
		t.Error(ok, err)
	}
	if ok, _ := s.CreateNamespace(ctx, naming.Namespace{ID: "dev"}); ok {
		t.Error("a duplicate ID was accepted")
	}
	if err := s.UpdateNamespace(ctx, naming.Namespace{ID: "dev", Name: "d"}); err != nil || s.Namespaces()[0].Name != "d" {
		t.Error(err, s.Namespaces())
	}
	if err := s.RemoveNamespace(ctx, "dev"); err != nil || len(s.Namespaces()) != 0 {
		t.Error(err, s.Namespaces())
	}
}
