package settings

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestMistyped(t *testing.T) {
	for wrong, meant := range map[string]string{
		"nacos.core.auth.enable":            keyAuth,
		"nacos.core.auht.enabled":           keyAuth,
		"sever.port":                        keyPort,
		"spring.datasorce.platform":         keyPlatform,
		"nactor.cluster.keys":               keyClusterKey,
		"nacos.core.auth.plugin.nacos.key":  "",
		"logging.level.com.alibaba.nacos":   "",
		"my.port":                           "",
		"nacos.inetutils.prefered-networks": keyPreferred,
	} {
		if got := mistyped(wrong); got != meant {
			t.Errorf("%s: %q, want %q", wrong, got, meant)
		}
	}
	// The keys in the properties files of Nacos 1.4 to 3.0.
	text, err := os.ReadFile("testdata/nacos-settings.txt")
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(text)) {
		if meant := mistyped(name); !isKnownKey(name) && !isIndexedDBKey(name) && similar(name) == "" && meant != "" {
			t.Errorf("Nacos's own %s is taken for a misspelt %s", name, meant)
		}
	}
}

func TestIgnored(t *testing.T) {
	c := mustLoad(t, Options{Mode: "standalone", Environ: []string{}, Home: homeWithProperties(t,
		"server.port=8848\nnacos.cmdb.loadDataAtStart=false\nserver.tomcat.basedir=\ndb.url.0=x\nsever.address=::1\nnactor.colour=red\nmanagement.endpoints.web.exposure.include=*\n")})
	if got := c.Raw.Ignored(); !slices.Equal(got, []string{"nacos.cmdb.loadDataAtStart"}) {
		t.Errorf("%q", got)
	}
	if len(c.Warnings) != 3 || !strings.HasPrefix(c.Warnings[1], "sever.address: not a property of this server, did you mean server.address?") ||
		!strings.HasPrefix(c.Warnings[2], "db.url.0 has no effect with embedded storage") {
		t.Errorf("%q", c.Warnings)
	}
}
