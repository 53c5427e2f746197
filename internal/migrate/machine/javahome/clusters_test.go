package javahome

import (
	"os"
	"path/filepath"
	"testing"

	"nactor/internal/naming"
)

// The fixture has a shortened service datum of Nacos 1.4, and two datums that are not services.
func TestClusterMetadata(t *testing.T) {
	home := t.TempDir()
	if all, err := ClusterMetadata(home); err != nil || len(all) != 0 {
		t.Errorf("without data: %v, %v", all, err)
	}
	for name, content := range map[string]string{
		"public/com.alibaba.nacos.naming.domains.meta.public##shop@@orders": `{"key":"com.alibaba.nacos.naming.domains.meta.public##shop@@orders","value":{"name":"shop@@orders","clusterMap":{` +
			`"c1":{"name":"c1","healthChecker":{"type":"TCP"},"metadata":{"room":"7","rack":"1"}},"DEFAULT":{"name":"DEFAULT","metadata":{}}}},"timestamp":12}`,
		"public/com.alibaba.nacos.naming.iplist.public##shop@@orders":                       `{"key":"x","value":{"instanceList":[]}}`,
		"com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00": `{"key":"com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00","value":{}}`,
	} {
		name = filepath.Join(home, "data/naming/data", name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	all, err := ClusterMetadata(home)
	orders := all[naming.Key{Namespace: "public", Group: "shop", Name: "orders"}]
	if err != nil || len(all) != 1 || len(orders) != 1 || !orders["c1"].Equal(naming.MetadataOf(map[string]string{"room": "7", "rack": "1"})) {
		t.Errorf("got %v, %v", all, err)
	}
	for _, step := range []struct {
		do       func(string) error
		imported bool
	}{{MarkMetadataImported, true}, {ResetMetadataImported, false}, {ResetMetadataImported, false}} {
		if err := step.do(home); err != nil || MetadataImported(home) != step.imported {
			t.Errorf("imported: %t, want %t, %v", MetadataImported(home), step.imported, err)
		}
	}
}
